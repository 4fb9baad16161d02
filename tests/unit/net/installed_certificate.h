#pragma once

#include <gtest/gtest.h>

#include "common/base/file_system.h"
#include "common/net/tls_context.h"
#include "net/certificates.h"

namespace rqlite::net {

// Writes the files of a server's certificate, and returns options that name them.
inline TlsContext::Options install(const PemPair& pair, FileSystem& disk) {
  EXPECT_TRUE(disk.replace_file("/cert", pair.certificate).ok());
  EXPECT_TRUE(disk.replace_file("/key", pair.key).ok());
  TlsContext::Options options;
  options.certificate_file = "/cert";
  options.key_file = "/key";
  return options;
}

}  // namespace rqlite::net
