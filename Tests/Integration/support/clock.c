// Put in front of the C library, it moves the wall clock of the program itself ahead by the seconds that the file CLOCK_OFFSET holds as
// a long. Libraries keep the true time, since they hand it to the kernel as deadlines.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <link.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
#include <unwind.h>

static volatile long *offset;
static ElfW(Addr) first, end;
static int is_sanitized;
// The C library's function needs no system call.
static int (*library_clock)(clockid_t, struct timespec *);

// The program comes first.
static int find_program(struct dl_phdr_info *program, size_t size, void *unused) {
  for (int i = 0; i < program->dlpi_phnum; i++) {
    const ElfW(Phdr) *part = &program->dlpi_phdr[i];
    if (part->p_type != PT_LOAD || !(part->p_flags & PF_X)) continue;
    first = program->dlpi_addr + part->p_vaddr;
    end = first + part->p_memsz;
  }
  return 1;
}

__attribute__((constructor)) static void begin(void) {
  int file = open(getenv("CLOCK_OFFSET"), O_RDONLY);
  offset = mmap(NULL, sizeof(long), PROT_READ, MAP_SHARED, file, 0);
  if (offset == MAP_FAILED) abort();
  close(file);
  dl_iterate_phdr(find_program, NULL);
  is_sanitized = dlsym(RTLD_DEFAULT, "__interceptor_clock_gettime") != NULL;
  if (!is_sanitized) library_clock = dlsym(RTLD_NEXT, "clock_gettime");
}

struct frame {
  int depth;
  ElfW(Addr) address;
};

static _Unwind_Reason_Code find_frame(struct _Unwind_Context *context, void *argument) {
  struct frame *frame = argument;
  frame->address = _Unwind_GetIP(context);
  return frame->depth-- ? _URC_NO_REASON : _URC_END_OF_STACK;
}

int clock_gettime(clockid_t clock, struct timespec *time) {
  int result = library_clock ? library_clock(clock, time) : syscall(SYS_clock_gettime, clock, time);
  if (clock != CLOCK_REALTIME && clock != CLOCK_REALTIME_COARSE) return result;
  struct frame caller = {.depth = 2, .address = (ElfW(Addr))__builtin_return_address(0)};
  // A sanitizer's interceptor is part of the program, and the libraries' calls pass through it too.
  if (is_sanitized) _Unwind_Backtrace(find_frame, &caller);
  if (caller.address >= first && caller.address < end) time->tv_sec += *offset;
  return result;
}
