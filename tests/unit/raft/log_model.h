#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "storage/raft/segment_log.h"
#include "storage/raft/types.h"

namespace rqlite::raft {

struct LogEntry {
  Index index;
  Term term;
  EntryKind kind = EntryKind::kNormal;
  Bytes data;

  LogEntry() = default;
  explicit LogEntry(const EntryView& view);
  [[nodiscard]] EntryView view() const { return {index, term, kind, data}; }
  friend bool operator==(const LogEntry&, const LogEntry&) = default;
};

// The content of a log: everything after the entry `before`, which had `before_term`.
struct LogContent {
  HardState hard_state;
  Index before;
  Term before_term;
  std::vector<LogEntry> entries;

  [[nodiscard]] Index last() const { return entries.empty() ? before : entries.back().index; }
  // Nullptr if the log does not hold it.
  [[nodiscard]] const LogEntry* find(Index index) const;
  [[nodiscard]] std::optional<Term> term(Index index) const;
  // Ignores the entries up to `index`, which are only kept for other members.
  void forget_up_to(Index index) {
    std::erase_if(entries, [index](const LogEntry& each) { return each.index <= index; });
  }
  // Removes the entries after `last`.
  void cut_behind(Index last);
  // Adds an entry after removing those with the same or a higher index.
  void put(const LogEntry& entry);
  // What a log with this content must recover if the state machine is at `snapshot`: the entries
  // after it, or none if the log does not hold the snapshot's own entry.
  [[nodiscard]] LogContent behind(const Snapshot& snapshot) const;

  // "term 2 vote 1 commit 0, after 3:1: 4:1 5:2", with the sizes of data left out.
  [[nodiscard]] std::string to_string() const;
  friend bool operator==(const LogContent&, const LogContent&) = default;
};

// Records what a log recovers.
class CollectReplay final : public LogReplay {
 public:
  void entry(const EntryView& entry) override {
    // Entries before the snapshot may have gaps.
    if (!content.entries.empty() && entry.index > content.last().next()) content.entries.clear();
    content.put(LogEntry(entry));
  }
  void restart() override { content.entries.clear(); }

  LogContent content;
};

// What a log must contain, and what it may contain after a crash during an operation: any prefix of
// what was being written, after the entries that this leaves in place.
class LogModel {
 public:
  // An operation begins.
  void append(const std::optional<HardState>& hard_state, std::span<const EntryView> entries);
  void restart_after(Index index, Term term);
  // The operation returned ok.
  void acknowledge();

  // Checks a log that was opened after `snapshot` and recovered `found`. Returns the error, or "".
  [[nodiscard]] std::string complaint(const Snapshot& snapshot, const LogContent& found) const;
  // Continues with what was recovered.
  void adopt(LogContent found);

  [[nodiscard]] const LogContent& acknowledged() const { return acknowledged_; }

 private:
  struct Restart {
    Index index;
    Term term;
  };
  // Calls `each` with every intermediate state of the current operation, and its last, until it
  // returns true. Returns whether it did.
  template <typename Each>
  bool any_step(const Each& each) const;

  LogContent acknowledged_;
  // The current operation.
  std::optional<Restart> restart_;
  std::optional<HardState> hard_state_;
  std::vector<LogEntry> entries_;
};

}  // namespace rqlite::raft
