// What is done to scripts before they are loaded.
#include <cstddef>
#include <cstdint>
#include <string>

#include "common/base/check.h"
#include "common/sql/statements.h"
#include "storage/sqlite/text/script.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace rqlite::sqlite;
  const std::string sql(reinterpret_cast<const char*>(data), size);
  rqlite::sql::StatementReader reader(sql);
  std::size_t end = 0;
  while (const auto each = reader.next()) {
    CHECK(each->begin >= end && each->begin < each->end && each->end <= size);
    end = each->end;
  }
  std::string ended = sql;
  end_comments_at_returns(ended);
  CHECK(ended.size() == size);
  // A text that was wrapped has a transaction of its own.
  std::string wrapped = sql;
  wrap_in_transaction(wrapped);
  std::string again = wrapped;
  wrap_in_transaction(again);
  CHECK(again == wrapped);
  return 0;
}
