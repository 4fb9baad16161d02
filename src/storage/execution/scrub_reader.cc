#include "storage/execution/scrub_reader.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <xxhash.h>

#include <algorithm>
#include <iterator>
#include <map>
#include <new>
#include <optional>
#include <string_view>
#include <utility>

#include "common/base/text.h"
#include "common/base/thread.h"
#include "common/sql/scanner.h"
#include "storage/command/result.h"
#include "storage/execution/scrub_header.h"
#include "storage/sqlite/text/sql_writer.h"

namespace rqlite::execution {
namespace {

using sqlite::Error;
using sqlite::Statement;
using sqlite::ValueView;

// A digest or a position that lacks a value would report a difference between equal members.
void pack_into(command::Rows& rows, const sqlite::ValueView& value) {
  if (!rows.add(value)) throw std::bad_alloc();
}

// A position between two rows, packed as command::Rows packs values: a table's name and the key of
// the previous row. Without a key: after all rows of that table.
struct Position {
  explicit Position(BytesView packed) {
    command::ValuesReader values(packed);
    if (!values.has_next()) return;
    table = values.next().bytes;
    while (values.has_next()) key.push_back(values.next());
  }

  std::string table;  // empty: before the schema
  std::vector<ValueView> key;
};

class Digester {
 public:
  Digester(sqlite::Connection& connection, std::size_t bytes_max)
      : connection_(connection), bytes_max_(bytes_max) {}

  Result<ContentDigest> run(BytesView from) {
    const Position position(from);
    Error error;
    if (position.table.empty()) {
      error = read_schema();
    } else if (position.table == kHeaderTable) {
      error = read_header();
      if (error.ok()) return std::move(digest_);
    } else if (!position.key.empty()) {
      error = read_table(position.table, position.key);
    }
    std::string last = position.table;
    std::vector<std::string> tables;
    if (error.ok() && digest_.next.empty()) error = list_tables_behind(last, tables);
    for (std::string& table : tables) {
      if (!error.ok() || !digest_.next.empty()) break;
      if (bytes_ >= bytes_max_) {
        digest_.next = position_behind(last.empty() ? kSchemaTable : std::string_view(last));
        break;
      }
      error = read_table(table, {});
      last = std::move(table);
    }
    if (error.ok()) return std::move(digest_);
    if (error.fault == sqlite::Fault::kInterrupt) return Status(Code::kUnavailable, error.text);
    // Unreadable data counts as different content. The other members determine where to continue.
    if (digest_.tables.empty()) digest_.tables.push_back({std::string(kSchemaTable)});
    digest_.tables.back().finding = error.text.empty() ? "unreadable" : error.text;
    digest_.next.clear();
    return std::move(digest_);
  }

 private:
  // How to read the rows of a table in key order.
  struct Order {
    std::vector<std::string> key;  // quoted; empty: read in one part
    std::vector<std::string> columns;
  };

  // Calls visit(const Statement&) for each row of `sql` until it returns false.
  template <typename Visit>
  Error read(std::string_view sql, const std::vector<ValueView>& values, Visit visit) {
    Error error;
    Statement statement = connection_.prepare(sql, false, error);
    for (std::size_t i = 0; i < values.size() && error.ok(); i++) {
      error = statement.bind(static_cast<int>(i) + 1, values[i]);
    }
    while (error.ok() && statement.step(error) == Statement::Step::kRow) {
      if (!visit(statement)) break;
    }
    return error;
  }

  void add_row(const Statement& row) {
    row_.values.clear();
    for (int i = 0, count = row.column_count(); i < count; i++) pack_into(row_, row.column(i));
    TableDigest& table = digest_.tables.back();
    table.rows++;
    table.hash += XXH3_64bits(row_.values.data(), row_.values.size());
    bytes_ += row_.values.size();
  }

  Error read_schema() {
    digest_.tables.push_back({std::string(kSchemaTable)});
    return read("SELECT type, name, tbl_name, sql FROM main.sqlite_schema", {},
                [this](const Statement& row) {
                  add_row(row);
                  return true;
                });
  }

  Error read_header() {
    digest_.tables.push_back({std::string(kHeaderTable)});
    row_.values.clear();
    for (const std::string_view sql : {"PRAGMA main.user_version", "PRAGMA main.application_id"}) {
      const Error error = read(sql, {}, [this](const Statement& row) {
        pack_into(row_, row.column(0));
        return false;
      });
      if (!error.ok()) return error;
    }
    digest_.tables.back().hash = XXH3_64bits(row_.values.data(), row_.values.size());
    return {};
  }

  // Skips virtual tables, which keep their data in other tables.
  Error list_tables_behind(const std::string& last, std::vector<std::string>& tables) {
    return read(
        "SELECT name FROM main.sqlite_schema WHERE type = 'table' AND rootpage > 0 AND name > ?1 "
        "ORDER BY name",
        {ValueView::of_text(last == kSchemaTable ? std::string_view() : std::string_view(last))},
        [&tables](const Statement& row) {
          tables.emplace_back(row.column(0).bytes);
          return true;
        });
  }

  // Reads from the row after `key`, or from the first one if `key` is empty.
  Error read_table(const std::string& table, const std::vector<ValueView>& key) {
    Order order;
    if (Error error = find_order(table, order); !error.ok()) return error;
    // Since the last step the table may have been dropped, or recreated with another key: then it
    // is read from its first row.
    if (order.columns.empty()) return {};
    digest_.tables.push_back({table});
    const bool goes_on = !key.empty() && key.size() == order.key.size();
    command::Rows last;
    const Error error = read(select(table, order, goes_on),
                             goes_on ? key : std::vector<ValueView>(), [&](const Statement& row) {
                               add_row(row);
                               if (bytes_ < bytes_max_ || order.key.empty()) return true;
                               pack_into(last, ValueView::of_text(table));
                               for (std::size_t i = 0; i < order.key.size(); i++) {
                                 pack_into(last, row.column(static_cast<int>(i)));
                               }
                               return false;
                             });
    digest_.next = std::move(last.values);
    if (!error.ok() || !digest_.next.empty()) return error;
    return check(table);
  }

  // The key's columns come first.
  static std::string select(const std::string& table, const Order& order, bool goes_on) {
    const std::string key = fmt::format("{}", fmt::join(order.key, ","));
    std::string sql = fmt::format("SELECT {}{}{} FROM main.{}", key, key.empty() ? "" : ",",
                                  fmt::join(order.columns, ","), sql::quoted_name(table));
    if (key.empty()) return sql;
    if (goes_on) {
      std::string values;
      for (std::size_t i = 1; i <= order.key.size(); i++) {
        values += (i > 1 ? ",?" : "?") + std::to_string(i);
      }
      sql += " WHERE (" + key + ") > (" + values + ")";
    }
    return sql + " ORDER BY " + key;
  }

  Error find_order(const std::string& table, Order& order) {
    const std::string name = sql::quoted_name(table);
    std::map<std::int64_t, std::string> primary;  // by position in the key
    std::vector<std::string> taken;
    Error error = read("PRAGMA main.table_xinfo(" + name + ")", {}, [&](const Statement& row) {
      taken.push_back(to_lower(row.column(1).bytes));
      const std::string column = sql::quoted_name(std::string(row.column(1).bytes));
      order.columns.push_back(column);
      if (row.column(5).integer > 0) primary[row.column(5).integer] = column;
      return true;
    });
    if (!error.ok()) return error;
    bool without_rowid = false;
    error = read("PRAGMA main.table_list(" + name + ")", {}, [&](const Statement& row) {
      without_rowid = row.column(4).integer != 0;
      return false;
    });
    if (!error.ok()) return error;
    if (!without_rowid) {
      for (const std::string_view rowid : {"rowid", "_rowid_", "oid"}) {
        if (std::ranges::find(taken, rowid) != taken.end()) continue;
        order.key = {std::string(rowid)};
        break;
      }
      return {};
    }
    for (auto& [place, column] : primary) order.key.push_back(std::move(column));
    bool sorts = false;
    error =
        read("EXPLAIN QUERY PLAN " + select(table, order, false), {}, [&](const Statement& row) {
          sorts = sorts || row.column(3).bytes.find("TEMP B-TREE") != std::string_view::npos;
          return true;
        });
    if (sorts) order.key.clear();
    return error;
  }

  Error check(const std::string& table) {
    return read("PRAGMA main.integrity_check(" + sql::quoted_name(table) + ")", {},
                [this](const Statement& row) {
                  const BytesView finding = row.column(0).bytes;
                  if (finding != "ok") digest_.tables.back().finding = finding;
                  return false;
                });
  }

  sqlite::Connection& connection_;
  const std::size_t bytes_max_;
  std::size_t bytes_ = 0;
  command::Rows row_;
  ContentDigest digest_;
};

Status left_out() { return {Code::kUnavailable, "this node has not read that step of the scrub"}; }

// Opens a read transaction on the current state, and drops cached pages, so that the data is read
// from disk.
Status hold_view(sqlite::Connection& connection) {
  return sqlite::status_of(
      connection.execute("PRAGMA shrink_memory; BEGIN; SELECT 1 FROM sqlite_schema LIMIT 1"),
      "begin to read");
}

}  // namespace

Bytes position_behind(std::string_view table) {
  command::Rows packed;
  pack_into(packed, ValueView::of_text(table));
  return std::move(packed.values);
}

Result<ContentDigest> digest_content(sqlite::Connection& connection, BytesView from,
                                     std::size_t bytes_max) {
  return Digester(connection, bytes_max).run(from);
}

ScrubReader::ScrubReader(ReaderPool& readers) : readers_(readers) {
  worker_.post([] { lower_priority_of_this_thread(); });
}

void ScrubReader::begin(raft::Index at, const command::ScrubStep& step) {
  std::vector<Waiter> hopeless;
  bool begins = false;
  {
    MutexLock lock(mutex_);
    newest_ = at;
    const bool is_free = reading_ == raft::Index() || digest_;
    begins = is_free && !stopped_;
    if (begins) {
      reading_ = at;
      digest_.reset();
    }
    hopeless = take_hopeless();
  }
  for (const Waiter& each : hopeless) each.then(left_out());
  if (!begins) return;

  std::optional<ReaderPool::Reader> taken = readers_.try_take();
  Status held = taken ? hold_view(taken->connection()) : left_out();
  if (!held.ok()) {
    if (taken) (void)taken->connection().roll_back();
    return finish(at, std::move(held));
  }
  worker_.post([this, at, from = Bytes(step.from), bytes_max = step.bytes_max,
                reader = std::optional(*std::move(taken))]() mutable {
    Result<ContentDigest> digest = digest_content(reader->connection(), from, bytes_max);
    (void)reader->connection().roll_back();
    reader.reset();  // first: the next step may come immediately
    finish(at, std::move(digest));
  });
}

void ScrubReader::finish(raft::Index at, Result<ContentDigest> digest) {
  std::vector<Waiter> waiters;
  {
    MutexLock lock(mutex_);
    digest_ = digest;
    const auto others = std::partition(waiters_.begin(), waiters_.end(),
                                       [at](const Waiter& each) { return each.at != at; });
    std::move(others, waiters_.end(), std::back_inserter(waiters));
    waiters_.erase(others, waiters_.end());
  }
  for (const Waiter& each : waiters) each.then(digest);
}

std::vector<ScrubReader::Waiter> ScrubReader::take_hopeless() {
  std::vector<Waiter> hopeless;
  const auto has_hope = [stopped = stopped_, reading = reading_,
                         newest = newest_](const Waiter& each) {
    return !stopped && (each.at == reading || each.at > newest);
  };
  const auto first = std::partition(waiters_.begin(), waiters_.end(), has_hope);
  std::move(first, waiters_.end(), std::back_inserter(hopeless));
  waiters_.erase(first, waiters_.end());
  return hopeless;
}

void ScrubReader::when_read(raft::Index at, Then then) {
  std::optional<Result<ContentDigest>> digest;
  std::vector<Waiter> hopeless;
  {
    MutexLock lock(mutex_);
    if (at == reading_ && digest_) {
      digest = digest_;
    } else {
      waiters_.push_back({at, std::move(then)});
      hopeless = take_hopeless();
    }
  }
  if (digest) return then(*digest);
  for (const Waiter& each : hopeless) each.then(left_out());
}

void ScrubReader::stop() {
  std::vector<Waiter> hopeless;
  {
    MutexLock lock(mutex_);
    stopped_ = true;
    hopeless = take_hopeless();
  }
  for (const Waiter& each : hopeless) each.then(left_out());
}

}  // namespace rqlite::execution
