#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "services/undo/undo.h"
#include "storage/sqlite/entry_vfs.h"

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

  void later(const std::string& sql);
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

  sqlite::Connection& before() override { return *before_; }
  sqlite::Connection& after() override { return *after_; }
  [[nodiscard]] WrittenTables written() const override;
  Result<Later> read_later(const std::map<std::string, bool>& watched) override;
  Result<bool> visit_deletions(const Names& tables, std::size_t states_max,
                               const Visit& visit) override;
  sqlite::Connection& reader() override { return *reader_; }
  Result<Written> write(const std::vector<Statement>& statements) override;
  void clean_up(const std::vector<Statement>& statements) override;

 private:
  std::unique_ptr<sqlite::Connection> open(const std::string& path, const Script& writes);
  void run(sqlite::Connection& connection, const std::string& sql) const;
  Status prepare(Undo& undo);

  const std::string setup_;
  const Script write_;
  const bool foreign_keys_;
  const bool may_fail_;
  const std::string path_;
  Script later_;
  sqlite::EntryVfs vfs_;
  std::unique_ptr<sqlite::Connection> before_;
  std::unique_ptr<sqlite::Connection> after_;
  std::unique_ptr<sqlite::Connection> now_;
  std::unique_ptr<sqlite::Connection> reader_;
};

}  // namespace rqlite::undo
