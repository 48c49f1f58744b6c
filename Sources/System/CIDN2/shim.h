// libidn2, which checks the labels of internationalized domain names.
#ifndef TIDEGATE_CIDN2_H
#define TIDEGATE_CIDN2_H
#include <idn2.h>
#endif
