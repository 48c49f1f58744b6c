// zlib's streams. No logic: Swift does not see the macros that pass the library's version along.
#ifndef TIDEGATE_CZLIB_H
#define TIDEGATE_CZLIB_H
#include <zlib.h>

static inline int tg_deflate_init(z_stream *stream, int level, int window_bits) {
  return deflateInit2(stream, level, Z_DEFLATED, window_bits, 8, Z_DEFAULT_STRATEGY);
}

static inline int tg_inflate_init(z_stream *stream, int window_bits) { return inflateInit2(stream, window_bits); }

#endif
