#include "storage/execution/slowest_statements.h"

#include <algorithm>

namespace rqlite::execution {

SlowestStatements& SlowestStatements::of_process() {
  static SlowestStatements statements;
  return statements;
}

std::vector<SlowestStatements::Entry> SlowestStatements::entries(TimePoint now) {
  MutexLock lock(mutex_);
  forget_old(now);
  const auto listed = static_cast<std::ptrdiff_t>(std::min(entries_.size(), kEntriesMax));
  return {entries_.begin(), entries_.begin() + listed};
}

void SlowestStatements::add(const Run& run, TimePoint now, Attempts* attempts) {
  const BytesView sql = run.sql.substr(0, kSqlBytesMax);
  MutexLock lock(mutex_);
  forget_old(now);
  auto entry = std::ranges::find(entries_, sql, &Entry::sql);
  if (entry == entries_.end()) {
    if (entries_.size() == kKeptEntriesMax) {
      // Of those that are not listed, the one that has not run for longest gives way.
      entries_.erase(std::ranges::min_element(entries_.begin() + kEntriesMax, entries_.end(), {},
                                              &Entry::last));
    }
    entry =
        entries_.insert(entries_.end(), {run.kind, std::string(sql), run.took, {}, 0, now, false});
  }
  entry->total += run.took;
  entry->took = std::max(entry->took, run.took);
  if (attempts == nullptr) entry->runs++;
  if (attempts != nullptr) attempts->push_back(std::hash<BytesView>()(sql));
  entry->last = now;
  entry->was_stopped = run.was_stopped;
  std::ranges::sort(entries_, std::ranges::greater(), &Entry::total);
}

void SlowestStatements::count(const Attempts& attempts) {
  if (attempts.empty()) return;
  MutexLock lock(mutex_);
  for (Entry& each : entries_) {
    each.runs +=
        static_cast<std::uint64_t>(std::ranges::count(attempts, std::hash<BytesView>()(each.sql)));
  }
}

void SlowestStatements::forget_old(TimePoint now) {
  std::erase_if(entries_, [now](const Entry& each) { return now - each.last > kKept; });
}

}  // namespace rqlite::execution
