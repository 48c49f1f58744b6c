// libraft, linked statically. Its licence notice is packaging/notices/libraft.txt. No logic.
#ifndef TIDEGATE_CRAFT_H
#define TIDEGATE_CRAFT_H
#include <raft.h>

// Older releases can lose committed entries, and newer code changes who frees the arguments of raft_step.
#if !defined(RAFT_VERSION_NUMBER) || RAFT_VERSION_NUMBER != 2201
#error "Tidegate needs libraft 0.22.1 exactly. Run ops/setup run."
#endif

#endif
