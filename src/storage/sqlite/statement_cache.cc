#include "storage/sqlite/statement_cache.h"

#include <algorithm>

#include "common/sql/shape.h"
#include "storage/sqlite/text/sql_text.h"

namespace rqlite::sqlite {

void RunLength::note_run(bool was_long) {
  constexpr int kPauseMin = 64;
  constexpr int kPauseMax = 64 * 1024;
  if (was_long) {
    left_ = pause_ = std::clamp(2 * pause_, kPauseMin, kPauseMax);
  } else if (left_ > 0) {
    left_--;
  } else {
    pause_ = 0;
  }
}

StatementCache::Entry* StatementCache::find_or_add(std::string_view sql) {
  if (!entries_.empty()) measure(entries_.front());
  if (const auto found = by_key_.find({sql, user_limits_}); found != by_key_.end()) {
    entries_.splice(entries_.begin(), entries_, found->second);
    return trim();
  }
  if (sql.size() > limits_.sql_bytes_max) return nullptr;
  const sql::Shape shape = sql::shape_of(sql);
  if (is_answered_when_prepared(shape.first)) return nullptr;
  entries_.push_front({std::string(sql), shape, Statement(), false, {}});
  Entry& added = entries_.front();
  added.user_limits = user_limits_;
  bytes_ += added.bytes = cost(added);
  by_key_.emplace(key_of(added), entries_.begin());
  return trim();
}

void StatementCache::measure(Entry& entry) {
  if (entry.is_measured || !entry.statement.has_value()) return;
  entry.is_measured = true;
  bytes_ -= entry.bytes;
  bytes_ += entry.bytes = std::max(cost(entry), entry.statement.memory_bytes());
}

StatementCache::Entry* StatementCache::trim() {
  while (bytes_ > limits_.bytes_max && entries_.size() > 1) {
    bytes_ -= entries_.back().bytes;
    by_key_.erase(key_of(entries_.back()));
    entries_.pop_back();
  }
  return &entries_.front();
}

void StatementCache::forget_prepared() {
  for (Entry& entry : entries_) {
    entry.statement = Statement();
    entry.is_measured = false;
  }
}

void StatementCache::clear() {
  by_key_.clear();
  entries_.clear();
  bytes_ = 0;
}

}  // namespace rqlite::sqlite
