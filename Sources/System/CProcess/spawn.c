// Starts a child process that inherits nothing but what it is given. posix_spawn cannot make the child a subreaper.
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "CProcess.h"

static void close_from(int first) {
  if (syscall(SYS_close_range, first, ~0U, 0) == 0) return;
  // Linux before 5.9.
  struct rlimit files = {1 << 20, 1 << 20};
  getrlimit(RLIMIT_NOFILE, &files);
  for (rlim_t descriptor = first; descriptor < files.rlim_cur; descriptor++) close((int)descriptor);
}

// SAFETY: runs in the child of vfork, which shares the parent's memory. It makes only system calls, and returns only if one fails.
__attribute__((noinline, no_sanitize("address", "thread"))) static void execute(
    char *const *arguments, char *const *environment, const int *descriptors, int count) {
  // All zeros is SIG_DFL in the kernel's struct sigaction. The C library's wrapper would skip the signals that it reserves.
  const uint64_t zeros[4] = {0};
  for (int number = 1; number < NSIG; number++) syscall(SYS_rt_sigaction, number, zeros, NULL, sizeof zeros[0]);
  if (setsid() < 0 || prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) != 0 || chdir("/") != 0) return;
  // A service may hold CAP_NET_BIND_SERVICE as an ambient capability. Functions must not inherit it, and bubblewrap rejects it.
  prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_CLEAR_ALL, 0, 0, 0);
  umask(022);
  // A source may have the number of another one's target, so all of them move out of the way first.
  int copies[TG_SPAWN_DESCRIPTORS_MAX];
  for (int index = 0; index < count; index++) {
    if ((copies[index] = fcntl(descriptors[index], F_DUPFD, count)) < 0) return;
  }
  for (int index = 0; index < count; index++) {
    if (dup2(copies[index], index) < 0) return;
  }
  close_from(count);
  syscall(SYS_rt_sigprocmask, SIG_SETMASK, zeros, NULL, sizeof zeros[0]);
  syscall(SYS_execve, arguments[0], arguments, environment);
}

pid_t tg_spawn(char *const *arguments, char *const *environment, const int *descriptors, int count) {
  if (count > TG_SPAWN_DESCRIPTORS_MAX) return -EINVAL;
  // No signal handler of the parent may run in the child.
  sigset_t all, previous;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &previous);
  volatile int failure = 0;
  pid_t pid = vfork();
  if (pid == 0) {
    execute(arguments, environment, descriptors, count);
    failure = errno;
    _exit(127);
  }
  if (pid < 0) failure = errno;
  if (pid > 0 && failure != 0) waitpid(pid, NULL, 0);
  pthread_sigmask(SIG_SETMASK, &previous, NULL);
  return failure != 0 ? -failure : pid;
}

int tg_process_descriptor(pid_t pid) { return (int)syscall(SYS_pidfd_open, pid, 0); }

int tg_pipe(int *ends) { return pipe2(ends, O_CLOEXEC); }

int tg_is_delegated(const char *folder) {
  char value = 0;
  return (getxattr(folder, "user.delegate", &value, 1) == 1 || getxattr(folder, "trusted.delegate", &value, 1) == 1) && value == '1';
}
