// libzip, which reads and writes the archives of function code.
#ifndef TIDEGATE_CZIP_H
#define TIDEGATE_CZIP_H
#include <zip.h>
#endif
