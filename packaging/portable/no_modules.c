// Keeps a static program from loading the modules of the system's glibc. They fit only the version that
// they come with, and crash another one.
#include <errno.h>
#include <iconv.h>
#include <nss.h>

// The program ignores /etc/nsswitch.conf, and uses only the sources that are built in: files and DNS.
__attribute__((constructor(101))) static void use_built_in_name_services(void) {
  __nss_configure_lookup("hosts", "files dns");
  __nss_configure_lookup("services", "files");
  __nss_configure_lookup("passwd", "files");
  __nss_configure_lookup("group", "files");
}

// Each table of characters is a module. The linker leads all calls of iconv_open() here.
iconv_t __wrap_iconv_open(const char *to, const char *from) {
  (void)to;
  (void)from;
  errno = EINVAL;
  return (iconv_t)-1;
}
