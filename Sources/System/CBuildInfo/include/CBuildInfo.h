// The commit that this binary was built from. Package.swift defines it, so that a new commit recompiles only this target.
#ifndef TIDEGATE_BUILD_INFO_H
#define TIDEGATE_BUILD_INFO_H

const char *_Nonnull tg_build_commit(void);

#endif
