// Dispatch has no hook for the start of its threads, so this file replaces pthread_create for the whole process.
#define _GNU_SOURCE
#include "CSignalStacks.h"

#include <dlfcn.h>
#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/mman.h>

enum { STACK_BYTES = 64 << 10 };

typedef int create_function(pthread_t *, const pthread_attr_t *, void *(*)(void *), void *);

struct start {
  void *(*routine)(void *);
  void *argument;
};

// Present only with a sanitizer, which must see each new thread.
extern create_function __interceptor_pthread_create __attribute__((weak));

static atomic_bool is_enabled;
// Its destructor frees the stack however the thread ends.
static pthread_key_t stack_key;

static void remove_stack(void *memory) {
  stack_t none = {.ss_flags = SS_DISABLE};
  sigaltstack(&none, NULL);
  munmap(memory, STACK_BYTES);
}

// Without memory for the stack, the thread still runs; only an overflow then leaves no backtrace.
static void prepare_thread(void) {
  sigset_t faults;
  sigemptyset(&faults);
  sigaddset(&faults, SIGSEGV);
  sigaddset(&faults, SIGBUS);
  sigaddset(&faults, SIGILL);
  sigaddset(&faults, SIGTRAP);
  sigaddset(&faults, SIGFPE);
  pthread_sigmask(SIG_UNBLOCK, &faults, NULL);

  // AddressSanitizer sets a stack of its own, and frees it.
  stack_t stack;
  if (sigaltstack(NULL, &stack) != 0 || (!(stack.ss_flags & SS_DISABLE) && __interceptor_pthread_create)) return;
  void *memory = mmap(NULL, STACK_BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK, -1, 0);
  if (memory == MAP_FAILED) return;
  stack = (stack_t){.ss_sp = memory, .ss_size = STACK_BYTES};
  if (pthread_setspecific(stack_key, memory) != 0) {
    munmap(memory, STACK_BYTES);
    return;
  }
  sigaltstack(&stack, NULL);
}

static void *run_thread(void *given) {
  struct start start = *(struct start *)given;
  free(given);
  prepare_thread();
  return start.routine(start.argument);
}

void tg_enable_signal_stacks(void) {
  if (atomic_load(&is_enabled) || pthread_key_create(&stack_key, remove_stack) != 0) return;
  atomic_store(&is_enabled, 1);
  prepare_thread();
}

static create_function *original_create(void) {
  static _Atomic(create_function *) found;
  if (__interceptor_pthread_create) return __interceptor_pthread_create;
  if (!atomic_load(&found)) atomic_store(&found, (create_function *)dlsym(RTLD_NEXT, "pthread_create"));
  return atomic_load(&found);
}

int pthread_create(pthread_t *thread, const pthread_attr_t *attributes, void *(*routine)(void *), void *argument) {
  if (!atomic_load(&is_enabled)) return original_create()(thread, attributes, routine, argument);
  struct start *start = malloc(sizeof *start);
  if (!start) return EAGAIN;
  *start = (struct start){routine, argument};
  int result = original_create()(thread, attributes, run_thread, start);
  if (result != 0) free(start);
  return result;
}
