#include "undo/timeline.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <utility>

#include "common/sql/scanner.h"
#include "services/undo/commit/sender.h"
#include "storage/sqlite/scoped_flag.h"

namespace rqlite::undo {
namespace {

using sqlite::Connection;
constexpr auto kHasRow = sqlite::Statement::Step::kRow;

std::string text_of(const sqlite::ValueView& value) {
  if (value.type == sqlite::ValueType::kNull) return "NULL";
  if (value.type == sqlite::ValueType::kInteger) return std::to_string(value.integer);
  return value.type == sqlite::ValueType::kReal ? fmt::format("{:#}", value.real)
                                                : std::string(value.bytes);
}

}  // namespace

std::string rows_of(Connection& connection, std::string_view sql, bool is_exact) {
  sqlite::Error error;
  sqlite::Statement statement = connection.prepare(sql, false, error);
  std::string text;
  while (error.ok() && statement.step(error) == kHasRow) {
    for (int i = 0; i < statement.column_count(); i++) {
      if (!text.empty()) text += i > 0 ? ',' : is_exact ? '\n' : ' ';
      if (is_exact) text += "nirtb"[static_cast<int>(statement.column(i).type)];
      text += text_of(statement.column(i));
    }
  }
  return error.ok() ? text : error.text;
}

std::string content_of(Connection& connection) {
  std::string text = rows_of(connection,
                             "SELECT sql FROM sqlite_schema WHERE name NOT LIKE 'sqlite%' "
                             "ORDER BY tbl_name, type, iif(type = 'trigger', rowid, name)",
                             true);
  text += rows_of(connection, "PRAGMA user_version");
  sqlite::Error error;
  std::string_view list = "PRAGMA main.table_list";
  sqlite::Statement tables = connection.prepare(list, false, error);
  std::map<std::string, std::string> queries;
  while (tables.step(error) == kHasRow) {
    const std::string name(tables.column(1).bytes);
    const bool is_own = name.starts_with("sqlite_");
    if (tables.column(2).bytes == "shadow" || tables.column(2).bytes == "view") continue;
    if (is_own && name != "sqlite_sequence") continue;
    const bool has_rowid = tables.column(4).integer == 0 && !is_own;
    queries[name] = std::string(has_rowid ? "SELECT oid, * FROM " : "SELECT * FROM ") +
                    sql::quoted_name(name) + " ORDER BY 1, 2";
  }
  for (const auto& [name, query] : queries) {
    const std::string rows = rows_of(connection, query, true);
    if (!rows.empty()) text += "\n" + name + "\n" + rows;
  }
  return text;
}

Timeline::Timeline(const std::string& setup, const Script& write, bool foreign_keys, bool may_fail)
    : setup_(setup),
      write_(write),
      foreign_keys_(foreign_keys),
      may_fail_(may_fail),
      path_(fmt::format("file:/{}?vfs=memdb", fmt::ptr(this))),
      before_(open(":memory:", {})),
      after_(open(":memory:", write)),
      now_(open(path_, {})) {
  now_->summarize_in(&summary_);
  for (const std::string& each : write) run(*now_, each);
  record();
}

Timeline::Recorded& Timeline::record() {
  execution::RequestEffect effect{.has_run = true, .ids = summary_.ids.encode(0)};
  summary_.ids.clear();
  sqlite::Error error;
  // A write may name more tables than it changes. Only for full-text indexes that costs a conflict.
  std::string_view list = "SELECT name FROM sqlite_schema WHERE sql NOT LIKE '%USING fts%'";
  sqlite::Statement names = before_->prepare(list, false, error);
  effect.tables = std::exchange(summary_.tables, {});
  while (names.step(error) == kHasRow) sqlite::add_name(effect.tables, names.column(0).bytes);
  return writes_.emplace_back(Recorded{std::move(effect)});
}

std::unique_ptr<Connection> Timeline::open(const std::string& path, const Script& writes) {
  std::unique_ptr<Connection> connection = *Connection::open_writer(path, vfs_, false);
  EXPECT_EQ(connection->execute(setup_).text, "") << setup_;
  connection->set_foreign_keys(foreign_keys_);
  for (const std::string& each : writes) run(*connection, each);
  return connection;
}

Result<std::unique_ptr<Connection>> Timeline::open_scratch() {
  std::unique_ptr<Connection> connection = open(":memory:", write_);
  connection->set_foreign_keys(false);
  return connection;
}

void Timeline::run(Connection& connection, const std::string& sql) const {
  // As a client, so that the summary names the tables.
  const sqlite::ScopedFlag allowed(connection.authorizer().rules().allows_vacuum);
  sqlite::Error error;
  for (std::string_view rest = sql; !rest.empty() && error.ok();) {
    sqlite::Statement statement = connection.prepare(rest, false, error);
    if (!statement.has_value()) break;
    while (statement.step(error) == kHasRow) {
    }
  }
  EXPECT_TRUE(may_fail_ || error.ok()) << sql << ": " << error.text;
  if (!error.ok() && !connection.is_autocommit()) CHECK(connection.execute("ROLLBACK").ok());
}

std::uint64_t Timeline::later(const std::string& sql, std::optional<std::uint64_t> undoes) {
  run(*now_, sql);
  Recorded& write = record();
  if (undoes) write.undoes = {{*undoes}, {*undoes}};
  return kWrite + writes_.size() - 1;
}

void Timeline::later_in_gap(const std::string& sql) {
  later(sql);
  writes_.back().is_in_gap = true;
}

std::vector<sqlite::IdRun> Timeline::ids_taken_last(std::string_view table) const {
  std::vector<sqlite::IdRun> all;
  const auto add = [&](std::string_view name, std::span<const sqlite::IdRun> runs) {
    if (name == table) all.insert(all.end(), runs.begin(), runs.end());
  };
  EXPECT_TRUE(sqlite::TakenIds::decode(writes_.back().effect.ids, 0, add));
  return all;
}

Status Timeline::prepare(Undo& undo) {
  unread_ = 1;
  reader_ = *Connection::open_reader(path_, false);
  EXPECT_TRUE(reader_->execute("PRAGMA query_only = OFF").ok());
  Result<Report> prepared = undo.prepare();
  if (prepared.ok()) report = std::move(*prepared);
  return prepared.status();
}

Result<Undo::Outcome> Timeline::undo(Undo::Options options) {
  options.range = {{kWrite}, {kWrite}};
  Undo undo(options, *this, *this, progress);
  RETURN_IF_ERROR(prepare(undo));
  return undo.apply();
}

std::string Timeline::script(Undo::Options options) {
  options.range = {{kWrite}, {kWrite}};
  Undo undo(options, *this, *this, progress);
  if (const Status status = prepare(undo); !status.ok()) return status.text();
  std::string text;
  const Status status = undo.write_script([&text](std::string_view piece) {
    text += piece;
    return Status();
  });
  return status.ok() ? text : status.text();
}

std::string Timeline::undo_and_list_conflicts(Selection selection) {
  const Result<Undo::Outcome> outcome = undo({.selection = selection, .skip = 1000});
  if (!outcome.ok()) return outcome.error().text();
  EXPECT_EQ(outcome->skipped, report.conflict_count);
  std::string text;
  for (const Conflict& each : report.conflicts) {
    text += (text.empty() ? "" : "\n") + each.table + " " + each.key + ": " + each.reason;
  }
  return text;
}

Status Timeline::read_undone(const Visit& visit) {
  visit({{kWrite}, writes_.front().effect});
  return {};
}

Result<bool> Timeline::read_later(const Visit& visit) {
  for (std::size_t i = std::exchange(unread_, writes_.size()); i < writes_.size(); i++) {
    if (writes_[i].is_in_gap) return false;
    visit({{kWrite + i}, writes_[i].effect, writes_[i].undoes});
  }
  return true;
}

Status Timeline::hold_writes() {
  holds_writes = true;
  return before_hold ? before_hold() : Status();
}

Result<Live::Written> Timeline::write(const std::vector<Statement>& statements) {
  requests++;
  if (before_request) RETURN_IF_ERROR(before_request(requests));
  now_->set_foreign_keys(false);
  sqlite::Error error = now_->execute("BEGIN");
  Written result{1};
  for (auto each = statements.begin(); each != statements.end() && error.ok(); ++each) {
    std::string_view sql = each->sql;
    sqlite::Statement statement = now_->prepare(sql, false, error);
    if (!statement.has_value()) continue;
    command::ValuesReader values(each->parameters.values);
    for (int i = 1; values.has_next(); i++) CHECK(statement.bind(i, values.next()).ok());
    while (statement.step(error) == kHasRow) result.value = statement.column(0).integer;
  }
  EXPECT_TRUE((error.ok() ? now_->commit() : now_->roll_back()).ok());
  now_->set_foreign_keys(foreign_keys_);
  Recorded& write = record();
  if (!error.ok()) return invalid(error.text);
  if (statements.front().sql.starts_with(kUndoComment)) write.undoes = {{kWrite}, {kWrite}};
  return result;
}

void Timeline::clean_up(const std::vector<Statement>& statements) { (void)write(statements); }

}  // namespace rqlite::undo
