// Binds a socket of another process to the loopback device (pidfd_getfd(2), socket(7)).
#include <errno.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "CProcess.h"

int tg_restrict_to_loopback(pid_t pid, int descriptor) {
  int process = tg_process_descriptor(pid);
  if (process < 0) return errno;
  int copy = (int)syscall(SYS_pidfd_getfd, process, descriptor, 0);
  int failure = copy < 0 || setsockopt(copy, SOL_SOCKET, SO_BINDTODEVICE, "lo", sizeof "lo") != 0 ? errno : 0;
  if (copy >= 0) close(copy);
  close(process);
  return failure;
}
