// libbrotlienc: compression alone. No logic.
#ifndef TIDEGATE_CBROTLI_H
#define TIDEGATE_CBROTLI_H
#include <brotli/encode.h>

#endif
