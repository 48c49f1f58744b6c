// Checks htpasswd hashes. APR-util has Apache's own schemes, which libcrypt lacks, and passes the others to crypt_r.
#ifndef TIDEGATE_CPASSWORDS_H
#define TIDEGATE_CPASSWORDS_H
// Declared here because apr_md5.h needs compiler flags that SwiftPM does not take from pkg-config. Returns 0 for a match.
// It is weak because the wheel has no APR-util: Debian 12's libcrypt would limit the wheel to glibc 2.36 and newer.
int apr_password_validate(const char *password, const char *hash) __attribute__((weak));

static inline _Bool tg_has_apr_util(void) { return apr_password_validate != 0; }
#endif
