#pragma once

#include <memory>
#include <string>

#include "common/base/bytes.h"

struct evp_md_ctx_st;

namespace rqlite::backup {

// The SHA-256 of data that arrives in pieces. Not thread-safe.
class Sha256 {
 public:
  Sha256();

  void add(BytesView bytes);
  // In hexadecimal, as sha256sum prints it. Nothing must be called afterwards.
  [[nodiscard]] std::string finish();

 private:
  const std::unique_ptr<evp_md_ctx_st, void (*)(evp_md_ctx_st*)> context_;
};

}  // namespace rqlite::backup
