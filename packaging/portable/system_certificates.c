// Debian's OpenSSL looks for the certificates of CAs in /usr/lib/ssl, which other distributions lack.
#include <stddef.h>
#include <unistd.h>

const char *__real_X509_get_default_cert_file(void);

// The linker leads OpenSSL's own calls here. It makes none if SSL_CERT_FILE is set.
const char *__wrap_X509_get_default_cert_file(void) {
  static const char *const kFiles[] = {
      "/etc/ssl/certs/ca-certificates.crt",  // Debian, Alpine, Arch
      "/etc/pki/tls/certs/ca-bundle.crt",    // Fedora, Red Hat
      "/etc/ssl/ca-bundle.pem",              // openSUSE
      "/etc/ssl/cert.pem"};
  for (size_t i = 0; i < sizeof kFiles / sizeof *kFiles; i++) {
    if (access(kFiles[i], R_OK) == 0) return kFiles[i];
  }
  return __real_X509_get_default_cert_file();
}
