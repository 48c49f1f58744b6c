// c-ares as it is. No logic.
#ifndef TIDEGATE_CCARES_H
#define TIDEGATE_CCARES_H
// The replacement for ares_search is missing from Debian 12, and debug builds take no warning.
#define CARES_NO_DEPRECATED
#include <ares.h>
#include <ares_dns.h>
#endif
