// The commit that this binary was built from.
#include "CBuildInfo.h"

const char *tg_build_commit(void) { return TIDEGATE_COMMIT; }
