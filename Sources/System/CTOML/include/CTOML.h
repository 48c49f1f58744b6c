// A C interface to the parser of toml++.
#ifndef TIDEGATE_TOML_H
#define TIDEGATE_TOML_H
#include <stdbool.h>
#include <stddef.h>
#ifdef __cplusplus
extern "C" {
#endif
/// Returns the document as JSON, or `LINE:COLUMN: REASON` if it is not valid. The caller frees the result. Null if memory is exhausted.
char *tg_toml_to_json(const char *text, size_t length, bool *is_valid);
#ifdef __cplusplus
}
#endif
#endif
