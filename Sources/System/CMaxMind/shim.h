// libmaxminddb, which reads the operator's databases of countries and autonomous systems.
#ifndef TIDEGATE_CMAXMIND_H
#define TIDEGATE_CMAXMIND_H
#include <maxminddb.h>
#endif
