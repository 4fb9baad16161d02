// What nodes send to each other for a transaction: what is decoded must survive another encoding.
#include <cstddef>
#include <cstdint>
#include <utility>

#include "common/base/check.h"
#include "services/transactions/call.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace rqlite::transactions;
  const rqlite::BytesView bytes(reinterpret_cast<const char*>(data), size);
  (void)host_in(bytes);
  if (const auto call = decode_call(bytes)) CHECK(decode_call(encode(*call)).has_value());
  if (auto reply = decode_reply(bytes)) CHECK(decode_reply(encode(*std::move(reply))).has_value());
  return 0;
}
