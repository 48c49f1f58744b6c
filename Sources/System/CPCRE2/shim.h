// libpcre2 for texts of bytes (UTF-8). No logic.
#ifndef TIDEGATE_CPCRE2_H
#define TIDEGATE_CPCRE2_H
#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

// memmem(3), which is linear in the text whatever is looked for, and which Swift's view of the C library lacks.
const void *tg_find_bytes(const void *text, size_t count, const void *part, size_t part_count) __asm__("memmem");

#endif
