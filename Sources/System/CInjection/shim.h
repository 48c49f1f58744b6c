// libinjection's two detectors. Debian ships them inside libmodsecurity.a without a header, and the linker takes nothing else from it.
#ifndef TIDEGATE_CINJECTION_H
#define TIDEGATE_CINJECTION_H
#include <stddef.h>

// Each returns 0 if it finds no attack. `fingerprint` needs space for 8 bytes.
int libinjection_sqli(const char *input, size_t length, char *fingerprint);
int libinjection_xss(const char *input, size_t length);

#endif
