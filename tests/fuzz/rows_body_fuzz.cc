// The body of /db/rows: each accepted row is one statement, and a whole object is valid JSON that
// gives the same row again.
#include <cstddef>
#include <cstdint>

#include "api/http/queue/rows_body.h"
#include "common/base/check.h"
#include "common/json/json.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace rqlite;
  const Bytes body(reinterpret_cast<const char*>(data), size);
  const auto columns = http::parse_rows(body, {"t"});
  const auto objects = http::parse_rows(body, {"t", "doc"});
  if (!objects.ok()) {
    CHECK(!columns.ok() && !objects.error().text().empty());
    return 0;
  }
  Bytes clean;
  command::RequestReader reader(command::first_request(objects->encoded));
  while (reader.next()) {
    CHECK(reader.parameters().size() == 1);
    const BytesView object = reader.parameters().front().value.bytes;
    CHECK(check_json(object, {.any_number = true}).ok());
    clean += object;
  }
  CHECK(reader.ok());
  const auto again = http::parse_rows(clean, {"t"});
  CHECK(again.ok() == columns.ok());
  if (!columns.ok()) return 0;
  // A key with a NUL keeps its escapes, which the whole object may have in another form.
  CHECK(again->encoded == columns->encoded || clean.find("\\u0000") != Bytes::npos);
  CHECK(command::statements_in(columns->encoded) == objects->count);
  CHECK(columns->forbidden.empty() && columns->copies.empty());
  return 0;
}
