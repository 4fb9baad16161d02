#include "simulation/bank.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sqlite3.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <map>
#include <utility>

#include "common/base/check.h"

namespace rqlite::simulation::bank {
namespace {

using Numbers = std::vector<std::int64_t>;

// All values in the rows of `table`, by id.
Numbers values_in(const std::string& content, std::string_view table) {
  Numbers values;
  const std::string title = fmt::format("\n{}:\n", table);
  std::size_t at = content.find(title);
  if (at == std::string::npos) return values;  // while the cluster awaited its backup
  for (at += title.size(); at < content.size() && content[at] >= '0' && content[at] <= '9'; at++) {
    for (; content[at] != '\n'; at = content.find('|', at) + 1) {
      values.push_back(std::stoll(content.substr(at, 20)));
    }
  }
  return values;
}

struct Commit {
  std::int64_t id = 0;
  std::size_t place = 0;
  std::size_t number = 0;
};

// By place.
std::vector<Commit> commits_in(const Database& database) {
  const Numbers values = values_in(database.content, "commits");
  std::vector<Commit> commits;
  for (std::size_t at = 0; at < values.size(); at += 3) {
    commits.push_back({values[at], static_cast<std::size_t>(values[at + 1]),
                       static_cast<std::size_t>(values[at + 2])});
  }
  std::ranges::sort(commits, {}, &Commit::place);
  return commits;
}

// The bank in memory, with nothing of the server around it.
class PlainSqlite {
 public:
  PlainSqlite() {
    CHECK(sqlite3_open(":memory:", &database_) == SQLITE_OK);
    for (const std::string& sql : schema()) CHECK(run({sql}).error.empty());
  }
  ~PlainSqlite() { sqlite3_close(database_); }
  PlainSqlite(const PlainSqlite&) = delete;
  PlainSqlite& operator=(const PlainSqlite&) = delete;

  // `id`: the one that the server has chosen.
  StatementResult run(const Statement& statement, std::int64_t id = 0) {
    sqlite3_stmt* prepared = nullptr;
    CHECK(sqlite3_prepare_v2(database_, statement.sql.c_str(), -1, &prepared, nullptr) ==
          SQLITE_OK);
    int parameter = 0;
    for (const auto& value : statement.values) {
      sqlite3_bind_int64(prepared, ++parameter, value.value_or(id));
    }
    StatementResult result;
    int code = sqlite3_step(prepared);
    for (; code == SQLITE_ROW; code = sqlite3_step(prepared)) {
      for (int column = 0; column < sqlite3_column_count(prepared); column++) {
        result.values.push_back(sqlite3_column_int64(prepared, column));
      }
    }
    if (code != SQLITE_DONE) result.error = sqlite3_errmsg(database_);
    result.changes = sqlite3_changes64(database_);
    result.last_id = sqlite3_last_insert_rowid(database_);
    sqlite3_finalize(prepared);
    return result;
  }

 private:
  sqlite3* database_ = nullptr;
};

// Runs the transactions of one database again, in the server's order.
class SerialRun {
 public:
  // The database has the entries from its load up to, but without, `until`.
  SerialRun(const std::vector<Transaction>& transactions, const Database& database,
            std::uint64_t until)
      : transactions_(transactions),
        database_(database),
        until_(until),
        committed_(database.since),
        seen_(database.since) {}

  // Returns the first broken promise.
  std::string run() {
    const std::vector<Commit> commits = commits_in(database_);
    std::multimap<std::size_t, std::size_t> views = views_by_place();
    for (std::size_t place = 0; place <= commits.size(); place++) {
      while (const auto view = views.extract(place)) look(view.mapped());
      if (place < commits.size()) commit(commits[place]);
    }
    if (!views.empty()) fail(views.begin()->second, "saw more commits than there are");
    compare_rows();
    return breach_;
  }

 private:
  // The numbers of the transactions that have told the place of their view.
  [[nodiscard]] std::multimap<std::size_t, std::size_t> views_by_place() const {
    std::multimap<std::size_t, std::size_t> views;
    for (std::size_t number = 0; number < transactions_.size(); number++) {
      const Transaction& each = transactions_[number];
      if (each.statements.empty() || each.view < database_.since || each.view >= until_) continue;
      const Statement& first = each.statements.front();
      if (first.sql != kPlace || !first.seen) continue;
      views.emplace(std::strtoull(first.seen->c_str(), nullptr, 10), number);
    }
    return views;
  }

  void look(std::size_t number) {
    const std::uint64_t view = transactions_[number].view;
    if (view < committed_) {
      fail(number, fmt::format("saw entry {} in its view of entry {}", committed_, view));
    }
    seen_ = std::max(seen_, view);
    run_again(number, 0, "ROLLBACK");
  }

  void commit(const Commit& stored) {
    if (const std::uint64_t entry = transactions_[stored.number].entry; entry != 0) {
      if (entry <= seen_ || entry >= until_) {
        fail(stored.number, fmt::format("is not stored at the place of its entry {}", entry));
      }
      seen_ = committed_ = entry;
    }
    run_again(stored.number, stored.id, "COMMIT");
  }

  void run_again(std::size_t number, std::int64_t id, const char* end) {
    plain_.run({"BEGIN"});
    for (const Statement& statement : transactions_[number].statements) {
      const std::string text = text_of(statement.sql, plain_.run(statement, id));
      if (statement.seen.value_or(text) == text) continue;
      fail(number,
           fmt::format("saw '{}' instead of '{}' for {}", *statement.seen, text, statement.sql));
    }
    plain_.run({end});
  }

  void compare_rows() {
    if (database_.content.find("\ncommits:\n") == std::string::npos) return;
    for (const std::string_view table : std::array{"checking", "savings", "commits"}) {
      const Numbers rows = plain_.run({fmt::format("SELECT * FROM {} ORDER BY id", table)}).values;
      if (!breach_.empty() || rows == values_in(database_.content, table)) continue;
      breach_ = fmt::format("the table {} has other rows than its transactions give", table);
    }
  }

  void fail(std::size_t number, const std::string& what) {
    if (breach_.empty()) breach_ = fmt::format("transaction {} {}", number, what);
  }

  const std::vector<Transaction>& transactions_;
  const Database& database_;
  const std::uint64_t until_;
  PlainSqlite plain_;
  std::uint64_t committed_;  // the last entry that is known to be in `plain_`
  std::uint64_t seen_;       // no later commit has an entry up to this one
  std::string breach_;
};

// What is wrong with a transaction that is stored so many `times`, whatever its place.
std::string check_alone(const Transaction& transaction, int times) {
  using Outcome = Transaction::Outcome;
  if (times > 1) return fmt::format("is stored {} times", times);
  if (transaction.outcome == Outcome::kStored && times == 0) return "was acknowledged, and is lost";
  if (transaction.outcome == Outcome::kNotStored && times == 1) return "was refused, and is stored";
  if (transaction.view != 0 && transaction.view < transaction.view_min) {
    return fmt::format("misses entry {}, which was acknowledged before", transaction.view_min);
  }
  for (const Statement& statement : transaction.statements) {
    if (statement.sql != kSum || !statement.seen || *statement.seen == kTotal) continue;
    return fmt::format("saw the sum '{}'", *statement.seen);
  }
  return {};
}

}  // namespace

const std::vector<std::string>& schema() {
  static const std::vector<std::string> kSchema = {
      "CREATE TABLE IF NOT EXISTS checking(id INTEGER PRIMARY KEY, balance)",
      "CREATE TABLE IF NOT EXISTS savings(id INTEGER PRIMARY KEY, balance)",
      "CREATE TABLE IF NOT EXISTS commits(id INTEGER PRIMARY KEY, place, number)",
      "INSERT OR IGNORE INTO checking VALUES(0, 100), (1, 100), (2, 100)",
      "INSERT OR IGNORE INTO savings VALUES(0, 100), (1, 100), (2, 100)"};
  return kSchema;
}

std::string text_of(std::string_view sql, const StatementResult& result) {
  if (!result.error.empty()) return result.error;
  if (sql.starts_with("INSERT"))
    return fmt::format("{} with id {}", result.changes, result.last_id);
  if (sql.starts_with("UPDATE")) return fmt::format("{} changed", result.changes);
  return fmt::format("{}", fmt::join(result.values, " "));
}

std::vector<int> times_stored(std::size_t transactions, const std::vector<Database>& databases) {
  std::vector<int> times(transactions);
  for (const Database& database : databases) {
    for (const Commit& commit : commits_in(database)) times.at(commit.number)++;
  }
  return times;
}

std::string check(const std::vector<Transaction>& transactions,
                  const std::vector<Database>& databases) {
  const std::vector<int> times = times_stored(transactions.size(), databases);
  for (std::size_t number = 0; number < transactions.size(); number++) {
    const std::string wrong = check_alone(transactions[number], times[number]);
    if (!wrong.empty()) return fmt::format("transaction {} {}", number, wrong);
  }
  for (std::size_t at = 0; at < databases.size(); at++) {
    const std::uint64_t until = at + 1 < databases.size() ? databases[at + 1].since : UINT64_MAX;
    std::string wrong = SerialRun(transactions, databases[at], until).run();
    if (!wrong.empty()) return wrong;
  }
  return {};
}

}  // namespace rqlite::simulation::bank
