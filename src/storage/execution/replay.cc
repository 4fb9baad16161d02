#include "storage/execution/replay.h"

#include <xxhash.h>

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "storage/command/level.h"

namespace rqlite::execution {
namespace {

// Gives each table's new rows the rowids of the first run, in order. Further rows, which only a
// trigger or a statement with another result can have, get SQLite's own.
class RecordedRowids final : public sqlite::RowidSource {
 public:
  explicit RecordedRowids(const std::vector<command::RowidRun>& runs) {
    for (auto run = runs.rbegin(); run != runs.rend(); ++run) {
      if (run->count > 0) left_[run->table].push_back({run->first, run->count});
    }
  }

  std::int64_t choose(std::string_view table, std::int64_t own) override {
    if (const auto last = substitutes_.find(table); last != substitutes_.end()) {
      substitutes_.erase(last);
    }
    const auto found = left_.find(table);
    if (found == left_.end() || found->second.empty()) return own;
    Run& run = found->second.back();
    const std::int64_t rowid = run.first;
    if (--run.count == 0 || rowid == INT64_MAX) {
      found->second.pop_back();
    } else {
      run.first++;
    }
    return rowid;
  }

  void note_taken(std::string_view table, std::int64_t own) override {
    substitutes_[std::string(table)] = own;
  }

  void note_inserted(std::string_view table, std::int64_t rowid) override {
    const auto found = substitutes_.find(table);
    has_substitute_ = has_substitute_ || (found != substitutes_.end() && found->second == rowid);
  }

  // Whether a row got a rowid that SQLite chose because the recorded one was taken.
  [[nodiscard]] bool has_substitute() const { return has_substitute_; }

 private:
  struct Run {
    std::int64_t first;
    std::uint64_t count;
  };
  std::map<std::string_view, std::vector<Run>> left_;             // the next one last
  std::map<std::string, std::int64_t, std::less<>> substitutes_;  // for each table's next row
  bool has_substitute_ = false;
};

}  // namespace

std::uint64_t digest_of(const command::StatementResult& result) {
  std::uint64_t digest = 0;
  const auto add = [&digest](BytesView bytes) {
    digest = XXH3_64bits_withSeed(bytes.data(), bytes.size(), digest);
  };
  Bytes numbers;
  append_number(numbers, result.last_insert_id);
  append_number(numbers, result.rows_affected);
  append_number(numbers, std::int64_t{result.codes.extended});
  add(numbers);
  add(result.error);
  if (!result.rows || !result.error.empty()) return digest;
  for (const std::string& name : result.rows->columns) add(name);
  for (const std::string& type : result.rows->types) add(type);
  add(result.rows->values);
  return digest;
}

sqlite::Fault TransactionRunner::run(const command::RequestReader& reader,
                                     command::RequestFlags flags, std::uint64_t number,
                                     sqlite::RowidSource& rowids,
                                     command::StatementResult& result) {
  writer_.set_moment(moment_.unix_milliseconds, moment_.seed + number);
  const sqlite::RowidScope scope(rowids);
  return runner_.run(reader.sql(), reader.parameters(), flags, result);
}

sqlite::Fault TransactionRunner::run_again(const command::RequestReader& reader,
                                           std::uint64_t number, command::StatementResult& result) {
  RecordedRowids rowids(reader.trace().rowids);
  const sqlite::Fault fault = run(reader,
                                  {.unified = true,
                                   .qualify_columns = reader.trace().qualify_columns,
                                   .native = reader.flags().native,
                                   .script = reader.flags().script},
                                  number, rowids, result);
  has_other_rowid_ = command::checks_replayed_rowids(writer_.level()) && rowids.has_substitute();
  return fault;
}

bool TransactionRunner::agrees(const command::RequestReader& reader,
                               const command::StatementResult& result) const {
  const std::optional<std::uint64_t>& digest = reader.trace().digest;
  return !writer_.connection().is_autocommit() && !has_other_rowid_ &&
         (!digest || *digest == digest_of(result));
}

}  // namespace rqlite::execution
