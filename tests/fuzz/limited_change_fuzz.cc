// UPDATE and DELETE with ORDER BY and LIMIT, rewritten: however odd the text, it becomes one
// statement.
#include <cstddef>
#include <cstdint>
#include <memory>

#include "common/base/check.h"
#include "storage/sqlite/connection.h"
#include "storage/sqlite/text/limited_change.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace rqlite::sqlite;
  static EntryVfs vfs;
  static const std::unique_ptr<Connection> connection = [] {
    auto opened = Connection::open_writer(":memory:", vfs, false);
    CHECK(opened.ok());
    CHECK(
        (*opened)
            ->execute("CREATE TABLE t(a, b); CREATE TABLE k(a, b, PRIMARY KEY(a, b)) WITHOUT ROWID")
            .ok());
    return std::move(*opened);
  }();
  const std::string_view sql(reinterpret_cast<const char*>(data), size);
  std::size_t end = 0;
  Error error;
  const auto rewritten = rewrite_limited_change(*connection, sql, end, error);
  CHECK(end <= size);
  if (!rewritten) return 0;
  std::string_view rest = *rewritten;
  const Statement statement = connection->prepare(rest, false, error);
  if (!error.ok()) return 0;
  Error none;
  CHECK(!connection->prepare(rest, false, none).has_value());
  return 0;
}
