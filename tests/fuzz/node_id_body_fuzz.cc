// The bodies that name a node.
#include <cstddef>
#include <cstdint>

#include "api/http/admin/member_commands.h"
#include "common/base/bytes.h"
#include "common/base/check.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const rqlite::Bytes body(reinterpret_cast<const char*>(data), size);
  const auto removed = rqlite::http::read_node_id(body);
  const auto successor = rqlite::http::read_successor(body);
  // Whatever names a node to remove names a successor, and the same one.
  CHECK(!removed.ok() || (successor.ok() && *removed == *successor));
  return 0;
}
