// How often this process has asked for memory: malloc, calloc and realloc are counted on their way to the C library.
#pragma once
#include <stdint.h>

uint64_t tg_allocation_count(void);

// How many instructions this thread carries out between the two calls; 0 on processors other than x86-64.
void tg_instructions_begin(void);
uint64_t tg_instructions_end(void);
