#include "services/undo/commit/sender.h"

#include <fmt/format.h>

#include <algorithm>
#include <new>
#include <utility>
#include <vector>

#include "common/base/text.h"
#include "common/sql/scanner.h"
#include "services/undo/terms.h"

namespace rqlite::undo {
namespace {

// Statements with several rows run faster, and have fewer results.
constexpr std::size_t kParametersPerInsert = 256;

// The size of the pages that so many rows of a table take in it and in its indexes, if each row is
// on another leaf. No table of a user can hide `temp.dbstat`.
std::int64_t bytes_of_pages(State& state, const std::string& table, std::int64_t rows) {
  std::int64_t bytes = 0;
  Cursor trees = state.query("SELECT name, tbl_name FROM main.sqlite_schema WHERE rootpage > 0");
  Cursor pages =
      state.query("SELECT pagetype = 'leaf', pgsize FROM temp.dbstat('main') WHERE name = ?");
  while (rows > 0 && trees.next()) {
    if (to_lower(trees.text(1)) != to_lower(table)) continue;
    std::int64_t leaves = 0;
    for (bool has = pages.run(trees.row().first(1)); has && leaves <= rows; has = pages.next()) {
      leaves += pages.integer(0);
      bytes += pages.integer(1);
    }
  }
  return bytes;
}

// An estimate. A staged row is in the log, in history and in the database. A page that the
// transaction writes is in the WAL, in a journal, and either new or in history.
std::uint64_t disk_bytes_for(const Plan& plan) {
  constexpr std::uint64_t kCopies = 3;
  State& now = plan.states.now;
  std::int64_t bytes = now.number("PRAGMA temp.page_count") * now.number("PRAGMA temp.page_size");
  for (const Change& each : plan.changes) {
    State& larger = each.restores > each.removes ? plan.states.before : plan.states.after;
    bytes += bytes_of_pages(larger, each.source, each.rows());
  }
  return kCopies * static_cast<std::uint64_t>(bytes);
}

class Sender {
 public:
  Sender(const Plan& plan, const std::string& write, std::size_t batch_bytes, Live& live)
      : now_(plan.states.now),
        tables_(plan.staging_tables()),
        write_(write),
        batch_bytes_(batch_bytes),
        live_(live) {
    for (const Change& each : plan.changes)
      total_ += static_cast<std::uint64_t>(each.rows() + each.reverts);
  }

  Result<Live::Written> run(const Script& transaction, const std::function<Script()>& prelude) {
    for (const StagingTable& each : tables_) add_rows_of(each.name);
    for (std::string& each : prelude()) batch_.push_back({std::move(each)});
    for (const std::string& each : transaction) batch_.push_back({each});
    Attempt& attempt = now_.attempt();
    attempt.report("committing");
    Result<Live::Written> written = attempt.ok() ? send_batch(true) : attempt.status();
    // If the transaction is still under way, it comes first in the log, or fails as a whole.
    if (!written.ok() && has_tables_) {
      std::vector<Statement> drops;
      for (const StagingTable& each : tables_)
        drops.push_back({"DROP TABLE IF EXISTS " + each.name});
      live_.clean_up(drops);
    }
    return written;
  }

 private:
  void add_rows_of(const std::string& table) {
    std::string tuple;
    std::size_t parameters = 0;
    for (Cursor each = now_.query("SELECT * FROM " + table); each.next(); sent_++) {
      if (bytes_ >= batch_bytes_) send_ahead();
      if (tuple.empty()) tuple = "(" + listed(placeholders(each.row().size())) + ")";
      if (batch_.empty() || parameters == 0 || parameters >= kParametersPerInsert) {
        batch_.push_back({fmt::format("INSERT INTO {} VALUES {}", table, tuple)});
        parameters = 0;
      } else {
        batch_.back().sql.append(", ").append(tuple);
      }
      for (const sqlite::ValueView& value : each.row()) {
        if (!batch_.back().parameters.add(value)) throw std::bad_alloc();
        bytes_ += sizeof value.integer + value.bytes.size();
        parameters++;
      }
    }
  }

  void send_ahead() {
    now_.attempt().note(status_of_preparation(send_batch(false).status()));
    now_.attempt().report("staging rows", std::min(sent_, total_), total_);
  }

  // Only the first request creates the tables. So once they are dropped, all later ones fail.
  Result<Live::Written> send_batch(bool is_last) {
    std::vector<Statement> request;
    request.push_back({is_last ? fmt::format("{}{} */", kUndoComment, write_)
                               : fmt::format("/* rows for the undo of {} */", write_)});
    if (!has_tables_) {
      for (const StagingTable& each : tables_) request.push_back({each.create(is_last)});
      has_tables_ = !is_last;
    }
    for (Statement& each : std::exchange(batch_, {})) request.push_back(std::move(each));
    bytes_ = 0;
    return live_.write(request);
  }

  State& now_;
  const std::vector<StagingTable> tables_;
  const std::string& write_;
  const std::size_t batch_bytes_;
  Live& live_;
  std::vector<Statement> batch_;
  std::size_t bytes_ = 0;
  bool has_tables_ = false;  // the live database may have them
  std::uint64_t sent_ = 0;
  std::uint64_t total_ = 0;
};

// A stored definition can end inside a comment.
std::string terminated(const std::string& statement) {
  for (const char* end : {";", "\n;"}) {
    const std::string text = statement + end;
    sql::Scanner scanner(text);
    while (scanner.skip_statement()) {
      if (scanner.place() == text.size()) return text + "\n";
    }
  }
  return statement + "*/;\n";
}

}  // namespace

Result<Live::Written> send(const Plan& plan, const Script& transaction,
                           const std::function<Script()>& prelude, const std::string& write,
                           std::size_t batch_bytes, Live& live) {
  RETURN_IF_ERROR(live.claim_space(disk_bytes_for(plan)));
  return Sender(plan, write, batch_bytes, live).run(transaction, prelude);
}

Status write_as_text(const Plan& plan, const Script& transaction, const std::string& write,
                     const sqlite::TextSink& sink) {
  State& now = plan.states.now;
  now.attempt().report("sending the script");
  sqlite::SqlWriter out(now.connection(), sink);
  out.text(fmt::format(
      "{}{} */\n-- This script must stop at its first error: use /db/load, or sqlite3 -bail.\n"
      "PRAGMA foreign_keys=OFF;\nBEGIN;\n",
      kUndoComment, write));
  for (const StagingTable& table : plan.staging_tables()) {
    out.text(terminated(table.create(true)));
    const std::string start = fmt::format("INSERT INTO {} VALUES (", table.name);
    for (Cursor each = now.query("SELECT * FROM " + table.name);
         out.status().ok() && each.next();) {
      for (const sqlite::ValueView& value : each.row()) {
        out.text(&value == each.row().data() ? std::string_view(start) : ", ");
        out.value(value);
      }
      out.text(");\n");
    }
  }
  RETURN_IF_ERROR(now.attempt().status());
  for (const std::string& each : transaction) out.text(terminated(each));
  out.text("COMMIT;\n");
  return out.finish();
}

}  // namespace rqlite::undo
