// ldns, which reads and writes DNS messages and signs them with TSIG. No logic.
#ifndef TIDEGATE_CLDNS_H
#define TIDEGATE_CLDNS_H
// Without it, ldns defines a bool of its own.
#include <stdbool.h>
#include <ldns/ldns.h>
#endif
