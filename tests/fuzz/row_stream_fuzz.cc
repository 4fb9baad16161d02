// A response with rows, in pieces of the size that the first byte says.
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "common/base/check.h"
#include "tools/output/row_stream.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  const std::string_view body(reinterpret_cast<const char*>(data + 1), size - 1);
  const std::size_t piece = 1 + data[0];
  bool has_taken_rows = false;
  rqlite::output::RowStream rows(
      [&has_taken_rows](const rqlite::output::SqlResult& /*part*/) {
        has_taken_rows = true;
        return rqlite::Status();
      },
      /*part_bytes=*/1);
  for (std::size_t at = 0; at < body.size(); at += piece) {
    if (!rows.add(body.substr(at, piece)).ok()) return 0;
  }
  CHECK(has_taken_rows != (rows.take_rest() == body));
  return 0;
}
