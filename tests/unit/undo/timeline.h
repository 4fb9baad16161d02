#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "services/undo/undo.h"
#include "storage/sqlite/files/entry_vfs.h"

namespace rqlite::undo {

// The rows of a query, as "1,a 2,NULL". Values show their type if `is_exact`.
std::string rows_of(sqlite::Connection& connection, std::string_view sql, bool is_exact = false);
// The schema, the order of triggers, and all rows with their rowids.
std::string content_of(sqlite::Connection& connection);

// Databases in memory for a setup, one write and later writes, in place of history and a store.
class Timeline final : public Past, public Live {
 public:
  // If `may_fail`, an error ends only its text of `write`, or its later write.
  Timeline(const std::string& setup, const Script& write, bool foreign_keys = true,
           bool may_fail = false);

  // The write has the index kWrite, and each later one the next. Returns its index.
  static constexpr std::uint64_t kWrite = 7;
  std::uint64_t later(const std::string& sql, std::optional<std::uint64_t> undoes = std::nullopt);
  // History lacks this one.
  void later_in_gap(const std::string& sql);
  // By the last request.
  [[nodiscard]] std::vector<sqlite::IdRun> ids_taken_last(std::string_view table) const;
  sqlite::Connection& now() { return *now_; }
  std::string rows(std::string_view sql) { return rows_of(*now_, sql); }

  // These set `report`.
  Result<Undo::Outcome> undo(Undo::Options options = {});
  std::string script(Undo::Options options = {});
  // Of an undo that skips them: "table key: reason", each on a line; or its error.
  std::string undo_and_list_conflicts(Selection selection = {});

  Report report;
  history::Progress progress;
  int requests = 0;
  // Called before each request, which it can fail.
  std::function<Status(int request)> before_request;
  std::function<Status()> before_hold;
  bool holds_writes = false;

  sqlite::Connection& before() override { return *before_; }
  sqlite::Connection& after() override { return *after_; }
  Result<std::unique_ptr<sqlite::Connection>> open_scratch() override;
  Status read_undone(const Visit& visit) override;
  // The setup is no write.
  Result<bool> read_earlier(history::Point, const Visit&) override { return true; }
  Result<bool> read_later(const Visit& visit) override;
  sqlite::Connection& reader() override { return *reader_; }
  Status claim_space(std::uint64_t) override { return {}; }
  Status hold_writes() override;
  void release_writes() override { holds_writes = false; }
  Result<Written> write(const std::vector<Statement>& statements) override;
  void clean_up(const std::vector<Statement>& statements) override;

 private:
  struct Recorded {
    execution::RequestEffect effect;
    std::optional<history::WriteRange> undoes = std::nullopt;
    bool is_in_gap = false;
  };

  // Adds what has run since the last call to `writes_`, as one request.
  Recorded& record();
  std::unique_ptr<sqlite::Connection> open(const std::string& path, const Script& writes);
  void run(sqlite::Connection& connection, const std::string& sql) const;
  Status prepare(Undo& undo);

  const std::string setup_;
  const Script write_;
  const bool foreign_keys_;
  const bool may_fail_;
  const std::string path_;
  std::vector<Recorded> writes_;
  std::size_t unread_ = 0;
  sqlite::WriteSummary summary_;
  sqlite::EntryVfs vfs_;
  std::unique_ptr<sqlite::Connection> before_;
  std::unique_ptr<sqlite::Connection> after_;
  std::unique_ptr<sqlite::Connection> now_;
  std::unique_ptr<sqlite::Connection> reader_;
};

}  // namespace rqlite::undo
