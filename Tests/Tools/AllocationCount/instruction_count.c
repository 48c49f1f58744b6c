// Instructions are counted by the trap flag, which raises a signal behind each (Intel SDM, volume 3, "Single-Step Exception Condition"):
// virtual machines seldom have the processor's own counters.
#include <signal.h>

#include "allocation_count.h"

#if defined(__x86_64__)
enum { trap_flag = 0x100 };
static volatile uint64_t count;

static void trapped(int number) { count++; }

void tg_instructions_begin(void) {
  count = 0;
  signal(SIGTRAP, trapped);
  __builtin_ia32_writeeflags_u64(__builtin_ia32_readeflags_u64() | trap_flag);
}

uint64_t tg_instructions_end(void) {
  __builtin_ia32_writeeflags_u64(__builtin_ia32_readeflags_u64() & ~(uint64_t)trap_flag);
  return count;
}
#else
void tg_instructions_begin(void) {}
uint64_t tg_instructions_end(void) { return 0; }
#endif
