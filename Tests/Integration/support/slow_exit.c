// Preloaded into a process, this keeps its threads running for a second after `exit` has destroyed the libraries' global objects.
#include <stdlib.h>
#include <unistd.h>

static void linger(int status, void *argument) { sleep(1); }

// Handlers run in reverse order, and this one is registered before the dynamic linker's.
__attribute__((constructor)) static void install(void) { on_exit(linger, NULL); }
