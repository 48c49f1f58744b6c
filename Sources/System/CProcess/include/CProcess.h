// Process and socket calls that Swift cannot make: code between vfork and exec, and netlink's macros.
#ifndef TIDEGATE_CPROCESS_H
#define TIDEGATE_CPROCESS_H
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

/// The highest number of descriptors that `tg_spawn` passes on.
#define TG_SPAWN_DESCRIPTORS_MAX 8

/// Starts the program `arguments[0]` as a session leader and child subreaper, in the folder "/" and with umask 022.
///
/// `descriptors[i]` becomes its descriptor `i`. It inherits no other descriptor, no blocked signal and no ignored signal.
/// Returns the process id, or a negated error number.
pid_t tg_spawn(char *const *arguments, char *const *environment, const int *descriptors, int count);

/// A descriptor that becomes readable when the process exits (pidfd_open), or -1.
int tg_process_descriptor(pid_t pid);

/// A pipe whose ends close on exec. Returns 0 or -1.
int tg_pipe(int *ends);

/// The inode of the local TCP socket that is connected from `address`:`port` to 127.0.0.1:`listener_port`, all in host byte order.
/// Returns 0 if no process holds the socket, and -1 if the look-up fails.
int64_t tg_socket_inode(uint32_t address, uint16_t port, uint16_t listener_port);

/// Makes a listening socket of another process accept only connections from this machine. Returns 0 or an error number.
int tg_restrict_to_loopback(pid_t pid, int descriptor);

/// Whether systemd has marked this cgroup folder as delegated.
int tg_is_delegated(const char *folder);

#endif
