// SQLite's hooks for changed rows, of which a connection has one each, and who listens to them.
#include <sqlite3.h>

#include <string_view>

#include "storage/sqlite/amalgamation/additions.h"
#include "storage/sqlite/changes/dropped_rows.h"
#include "storage/sqlite/connection.h"

namespace rqlite::sqlite {

void Connection::set_capture(ChangeCapture* capture) {
  capture_ = capture;
  if (capture != nullptr) capture->attach(database_);
  set_row_hooks();
}

void Connection::count_changes(ChangeCounts* counts) {
  counts_ = counts;
  set_row_hooks();
}

void Connection::summarize_in(WriteSummary* summary) {
  summary_ = summary;
  summarized_ = nullptr;
  rqlite_id_hook(
      database_, summary != nullptr ? &summary->ids : nullptr,
      [](void* ids, const char* table, sqlite3_int64 id) {
        static_cast<TakenIds*>(ids)->add(table, id);
      },
      [](void* ids, const char* table) { static_cast<TakenIds*>(ids)->add_unknown(table); });
  set_row_hooks();
}

void Connection::limit_user(std::optional<UserLimits> limits) {
  if (!limits && !authorizer_.is_limited()) return;
  authorizer_.limit_user(limits);
  const std::optional<std::uint64_t> max_rows = limits ? limits->max_rows() : std::nullopt;
  limits_rows_ = max_rows.has_value();
  if (max_rows) meter_->limit_rows(*max_rows);
  set_row_hooks();
}

void Connection::set_row_hooks() {
  const auto on_row = +[](void* self, sqlite3*, int operation, const char* schema,
                          const char* table, sqlite3_int64 old_id, sqlite3_int64 new_id) {
    // Temporary tables belong to the request, VACUUM copies the database, and ANALYZE writes to
    // tables of SQLite's own.
    if (std::string_view(schema) != "main" || std::string_view(table).starts_with("sqlite_"))
      return;
    auto* const connection = static_cast<Connection*>(self);
    if (ChangeCapture* const capture = connection->capture_) {
      capture->add_row(operation, table, old_id, new_id);
    }
    if (const WriteSummary* summary = connection->summary_;
        summary != nullptr && summary->watcher) {
      summary->watcher(table, old_id);
      if (new_id != old_id) summary->watcher(table, new_id);
    }
    connection->count_row(operation, table);
  };
  const auto on_virtual_row = +[](void* self, int operation, const char* table) {
    static_cast<Connection*>(self)->count_row(operation, table);
  };
  const auto on_rollback = +[](void* self) {
    auto* const connection = static_cast<Connection*>(self);
    if (connection->capture_ != nullptr) connection->capture_->roll_back();
    if (connection->counts_ != nullptr) connection->counts_->roll_back();
  };
  // With a pre-update hook, DELETE without WHERE has to visit each row.
  const bool counts = limits_rows_ || counts_ != nullptr;
  const bool watches = capture_ != nullptr || (summary_ != nullptr && summary_->watcher);
  sqlite3_preupdate_hook(database_, counts || watches ? on_row : nullptr, this);
  rqlite_virtual_row_hook(database_, counts ? on_virtual_row : nullptr);
  sqlite3_rollback_hook(database_, on_rollback, this);
}

void Connection::count_row(int operation, const char* table) {
  // When a virtual table writes to its shadow tables depends on what it has buffered.
  if (stepping_ == nullptr || rqlite_changes_own_row(database_) == 0) return;
  if (limits_rows_) meter_->add_row();
  // With foreign keys, DROP TABLE may first delete the rows that ChangeCounts has counted already.
  if (counts_ != nullptr && !drops_table(stepping_, table)) counts_->add_row(operation, table);
}

}  // namespace rqlite::sqlite
