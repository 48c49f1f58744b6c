// Counts a process's allocations: put in front of the C library by LD_PRELOAD, it adds each thread's to a place of its own in a file,
// which a test maps and reads while the process runs. Nothing is counted twice: what the library calls inside itself does not come here.
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <malloc.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

// The counter of a thread is at its id modulo this; the tests know the number too.
#define PLACES 65536

// The process's totals follow the counters. They are spread over cache lines, so that threads seldom share one.
#define STRIPES 64
struct stripe {
  int64_t allocated, blocks, bytes, padding[5];
};
#define FILE_BYTES (PLACES * sizeof(uint64_t) + STRIPES * sizeof(struct stripe))

void *__libc_malloc(size_t);
void *__libc_calloc(size_t, size_t);
void *__libc_realloc(void *, size_t);
void *__libc_memalign(size_t, size_t);
void __libc_free(void *);

static uint64_t *counters;
static __thread uint64_t *mine __attribute__((tls_model("initial-exec")));

__attribute__((constructor)) static void begin(void) {
  const char *folder = getenv("ALLOCATION_COUNTERS");
  if (!folder) return;
  char path[4096];
  snprintf(path, sizeof path, "%s/%d", folder, (int)getpid());
  int file = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  if (file < 0) return;
  if (ftruncate(file, FILE_BYTES) == 0) {
    void *map = mmap(NULL, FILE_BYTES, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    if (map != MAP_FAILED) counters = map;
  }
  close(file);
}

static inline struct stripe *own_stripe(void) {
  if (!mine) mine = counters + (uint64_t)syscall(SYS_gettid) % PLACES;
  return (struct stripe *)(counters + PLACES) + (mine - counters) % STRIPES;
}

// Dispatch caches up to 1,024 blocks of this size in each thread. They would hide a small leak, so only their bytes are counted.
#define CACHED_BLOCK_BYTES 72

static inline void count_in_use(struct stripe *stripe, void *block, int64_t change) {
  int64_t bytes = malloc_usable_size(block);
  if (bytes != CACHED_BLOCK_BYTES) __atomic_fetch_add(&stripe->blocks, change, __ATOMIC_RELAXED);
  __atomic_fetch_add(&stripe->bytes, change * bytes, __ATOMIC_RELAXED);
}

static inline void *counted(void *block) {
  if (!block || !counters) return block;
  struct stripe *stripe = own_stripe();
  __atomic_fetch_add(mine, 1, __ATOMIC_RELAXED);
  __atomic_fetch_add(&stripe->allocated, 1, __ATOMIC_RELAXED);
  count_in_use(stripe, block, 1);
  return block;
}

static inline void *released(void *block) {
  if (block && counters) count_in_use(own_stripe(), block, -1);
  return block;
}

void *malloc(size_t n) { return counted(__libc_malloc(n)); }
void *calloc(size_t n, size_t size) { return counted(__libc_calloc(n, size)); }
void *realloc(void *p, size_t n) { return counted(__libc_realloc(released(p), n)); }
void *memalign(size_t alignment, size_t n) { return counted(__libc_memalign(alignment, n)); }
void *aligned_alloc(size_t alignment, size_t n) { return counted(__libc_memalign(alignment, n)); }
void free(void *p) { __libc_free(released(p)); }

int posix_memalign(void **p, size_t alignment, size_t n) {
  void *block = counted(__libc_memalign(alignment, n));
  if (!block && n) return ENOMEM;
  *p = block;
  return 0;
}
