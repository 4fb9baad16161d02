// Encrypted files and keys: the outcome must not depend on the pieces in which a file arrives. The
// files of the corpus are encrypted to the key below.
#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "common/age/keys.h"
#include "common/age/stream.h"
#include "common/base/check.h"

namespace {

using namespace rqlite;

// The data, followed by the error if there is one.
Bytes outcome_of(BytesView file, std::size_t piece) {
  static const age::Identity identity = *age::Identity::from_key(Bytes(32, 'B'));
  Bytes plain;
  age::Decryptor decryptor({identity}, [&](BytesView chunk) {
    plain += chunk;
    return Status();
  });
  Status status;
  for (std::size_t at = 0; status.ok() && at < file.size(); at += piece) {
    status = decryptor.add(file.substr(at, piece));
  }
  if (status.ok()) status = decryptor.finish();
  return plain + status.text();
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const BytesView input(reinterpret_cast<const char*>(data), size);
  CHECK(outcome_of(input, std::max<std::size_t>(size, 1)) == outcome_of(input, 1 + size % 7));
  static_cast<void>(age::parse_identities(input));
  if (const auto recipients = age::parse_recipients(input); recipients.ok()) {
    CHECK(input.find(recipients->front().text()) != BytesView::npos);
  }
  return 0;
}
