// What Swift's Glibc overlay does not reach: epoll, eventfd, signalfd, timerfd, accept4 and a few socket calls whose C forms are macros
// or take unions. No logic.
#ifndef TIDEGATE_CEPOLL_H
#define TIDEGATE_CEPOLL_H
#include <errno.h>
#include <execinfo.h>
#include <fcntl.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdint.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <sys/uio.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

// GNU names are declared one by one: with _GNU_SOURCE this module's view of shared C types would differ from Swift's own Glibc module.
long syscall(long, ...);
int accept4(int, struct sockaddr *, socklen_t *, int);
int memfd_create(const char *, unsigned);
pid_t gettid(void);
#ifndef MFD_CLOEXEC
#define MFD_CLOEXEC 1U
#define MFD_ALLOW_SEALING 2U
#endif
#ifndef F_ADD_SEALS
#define F_ADD_SEALS 1033
#define F_SEAL_SHRINK 2
#define F_SEAL_GROW 4
#endif

/// accept4(2) as an exported name of the GNU library: non-blocking and close-on-exec from the start.
static inline int tg_accept(int listener, struct sockaddr_storage *address, socklen_t *length) {
  *length = sizeof *address;
  return accept4(listener, (struct sockaddr *)address, length, SOCK_NONBLOCK | SOCK_CLOEXEC);
}

static inline int tg_socket(int family, int type) { return socket(family, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0); }

/// A system call, as syscall(2) makes it. In place where that is possible: the kernel leaves the processor no memory of where functions
/// return to, and each return behind it is guessed wrong.
static inline long tg_call6(long number, long a, long b, long c, long d, long e, long f) {
#ifdef __x86_64__
  // System V ABI, AMD64 supplement, A.2.1.
  long result;
  register long r10 __asm__("r10") = d, r8 __asm__("r8") = e, r9 __asm__("r9") = f;
  __asm__ volatile("syscall" : "=a"(result) : "a"(number), "D"(a), "S"(b), "d"(c), "r"(r10), "r"(r8), "r"(r9) : "rcx", "r11", "memory");
  if (result >= 0) return result;
  errno = (int)-result;
  return -1;
#else
  return syscall(number, a, b, c, d, e, f);
#endif
}
static inline long tg_call(long number, long a, long b, long c, long d) { return tg_call6(number, a, b, c, d, 0, 0); }

// The library's epoll_wait, send and recv are points of thread cancellation and pay for it at every call; these are the system calls alone.
static inline int tg_wait(int poll, struct epoll_event *events, int count, int milliseconds) {
  return (int)tg_call(SYS_epoll_pwait, poll, (long)events, count, milliseconds);
}
static inline ssize_t tg_send(int fd, const void *bytes, size_t count) {
  return tg_call(SYS_sendto, fd, (long)bytes, count, MSG_NOSIGNAL);
}
static inline ssize_t tg_send2(int fd, const void *first, size_t first_count, const void *second, size_t second_count) {
  struct iovec parts[2] = {{(void *)first, first_count}, {(void *)second, second_count}};
  struct msghdr message = {0};
  message.msg_iov = parts;
  message.msg_iovlen = 2;
  return tg_call(SYS_sendmsg, fd, (long)&message, MSG_NOSIGNAL, 0);
}
/// Sends a head and a body that also stands in a file: how many of both were taken, or -1. Whoever calls ignores SIGPIPE.
/// The first `copied` bytes of the body go with the head, the others from the file, where the body begins `at`. A head that `leads` leaves
/// at once; else it waits for the file's bytes.
static inline ssize_t tg_send_file(
    int fd, const void *head, size_t head_count, const void *body, size_t count, size_t copied, _Bool leads, int file, uint64_t at) {
  struct iovec parts[2] = {{(void *)head, head_count}, {(void *)body, copied}};
  struct msghdr message = {.msg_iov = parts, .msg_iovlen = 2};
  int flags = MSG_NOSIGNAL | (leads ? 0 : MSG_MORE);
  ssize_t first = copied ? tg_call(SYS_sendmsg, fd, (long)&message, flags, 0) : tg_call(SYS_sendto, fd, (long)head, head_count, flags);
  if (first != (ssize_t)(head_count + copied)) return first;
  off_t offset = (off_t)(at + copied);
  ssize_t second = tg_call(SYS_sendfile, fd, file, (long)&offset, count - copied);
  return second < 0 ? first : first + second;
}
/// Reading a file writes no time of access from here on, where it is this user's (O_NOATIME, which the GNU library hides from this view).
static inline void tg_keep_access_time(int file) { syscall(SYS_fcntl, file, F_SETFL, __O_NOATIME); }
/// A file in memory that no other program inherits (MFD_CLOEXEC).
static inline int tg_memory_file(const char *name) { return memfd_create(name, 1); }
static inline ssize_t tg_receive(int fd, void *bytes, size_t count) {
  return tg_call(SYS_recvfrom, fd, (long)bytes, count, 0);
}

/// Reads from a file what the page cache has of it, and never waits for the device: short, or -1, where that is not all.
#ifndef RWF_NOWAIT
#define RWF_NOWAIT 0x00000008
#endif
static inline ssize_t tg_read_cached(int fd, void *bytes, size_t count, uint64_t offset) {
  struct iovec part = {bytes, count};
  return tg_call6(SYS_preadv2, fd, (long)&part, 1, (long)offset, 0, RWF_NOWAIT);
}
/// dup3(2), which the GNU library hides from this view.
static inline int tg_replace(int number, int file) { return (int)syscall(SYS_dup3, file, number, O_CLOEXEC); }

static inline uint64_t tg_now(clockid_t clock) {
  struct timespec t;
  clock_gettime(clock, &t);
  return (uint64_t)t.tv_sec * 1000000000u + (uint64_t)t.tv_nsec;
}

static inline int tg_timer(void) { return timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK | TFD_CLOEXEC); }
/// At nanoseconds of CLOCK_MONOTONIC; 0 disarms.
static inline int tg_timer_arm(int fd, uint64_t at) {
  struct itimerspec when = {{0, 0}, {(time_t)(at / 1000000000u), (long)(at % 1000000000u)}};
  return timerfd_settime(fd, TFD_TIMER_ABSTIME, &when, NULL);
}

/// prctl(2) is variadic, which Swift cannot call.
static inline int tg_die_with_parent(int signal) { return prctl(PR_SET_PDEATHSIG, (unsigned long)signal, 0, 0, 0); }
static inline int tg_name_thread(const char *name) { return prctl(PR_SET_NAME, (unsigned long)name, 0, 0, 0); }

/// Lets this process and its children open as many files as the system allows them.
static inline void tg_raise_file_limit(void) {
  struct rlimit files;
  if (getrlimit(RLIMIT_NOFILE, &files) != 0 || files.rlim_cur == files.rlim_max) return;
  files.rlim_cur = files.rlim_max;
  setrlimit(RLIMIT_NOFILE, &files);
}

/// Has the processor fetch memory that is going to be needed, without waiting for it; any address will do.
static inline void tg_prefetch(const void *start, size_t count) {
  for (size_t at = 0; at < count; at += 64) __builtin_prefetch((const char *)start + at, 1);
}

static inline int tg_errno(void) { return errno; }
static inline void tg_set_errno(int value) { errno = value; }

#endif
