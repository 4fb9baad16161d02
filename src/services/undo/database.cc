#include "services/undo/database.h"

#include <bit>
#include <functional>

#include "common/base/random.h"

namespace rqlite::undo {

bool is_identical(const sqlite::ValueView& a, const sqlite::ValueView& b) {
  if (a.type != b.type) return false;
  if (a.type == sqlite::ValueType::kInteger) return a.integer == b.integer;
  return a.type == sqlite::ValueType::kReal ? a.real == b.real : a.bytes == b.bytes;
}

std::int64_t hash_of(Row row) {
  std::uint64_t hash = 0;
  for (const sqlite::ValueView& each : row) {
    const std::uint64_t value =
        each.type == sqlite::ValueType::kInteger ? static_cast<std::uint64_t>(each.integer)
        : each.type == sqlite::ValueType::kReal  ? std::bit_cast<std::uint64_t>(each.real)
                                                 : std::hash<std::string_view>()(each.bytes);
    hash = Random(Random(hash + static_cast<std::uint64_t>(each.type)).next() ^ value).next();
  }
  return static_cast<std::int64_t>(hash);
}

Database::Cursor::Cursor(Database& database, std::string_view sql) : database_(database) {
  if (!database_.attempt_.ok()) return;
  sqlite::Error error;
  statement_ = database_.connection_.prepare(sql, false, error);
  database_.note(error);
}

bool Database::Cursor::next() {
  if (!database_.attempt_.ok()) return false;
  sqlite::Error error;
  if (statement_.step(error) != sqlite::Statement::Step::kRow) {
    database_.note(error);
    return false;
  }
  row_.resize(static_cast<std::size_t>(statement_.column_count()));
  statement_.read_row(row_);
  return true;
}

bool Database::Cursor::run(Row parameters) {
  if (!database_.attempt_.ok()) return false;
  statement_.reset();
  int index = 0;
  for (const sqlite::ValueView& each : parameters) database_.note(statement_.bind(++index, each));
  return next();
}

Database::Database(sqlite::Connection& connection, Attempt& attempt)
    : connection_(connection), attempt_(attempt) {
  connection_.watch([&progress = attempt.progress()] { return !progress.check().ok(); });
}

void Database::execute(std::string_view sql) {
  if (attempt_.ok()) note(connection_.execute(sql));
}

std::int64_t Database::number(std::string_view sql) {
  Cursor result = query(sql);
  return result.next() ? result.integer(0) : 0;
}

bool Database::compiles(std::string_view sql) {
  sqlite::Error error;
  const sqlite::Statement unused = connection_.prepare(sql, false, error);
  if (error.fault != sqlite::Fault::kStatement) note(error);
  return error.ok();
}

void Database::note(const sqlite::Error& error) {
  if (error.ok()) return;
  attempt_.note(attempt_.progress().check());
  if (const char* why = connection_.ended()) attempt_.note({Code::kUnavailable, why});
  attempt_.note(sqlite::status_of(error, "cannot prepare the undo"));
}

}  // namespace rqlite::undo
