#include "services/transactions/rowid_allocator.h"

#include <algorithm>
#include <chrono>
#include <iterator>

namespace rqlite::transactions {
namespace {

constexpr std::int64_t kRoomMin = 16;
constexpr std::int64_t kRoomMax = 1024;
constexpr std::int64_t kRoomFactor = 4;
// Transactions that were open together are refused together, which counts once.
constexpr std::chrono::milliseconds kRoomGrowsAfter{100};
constexpr std::chrono::minutes kRoomShrinksAfter{1};
// Above this, ids might overflow.
constexpr std::int64_t kRowidMax = INT64_MAX - 4 * kRoomMax;

}  // namespace

RowidAllocator::Share::Share(RowidAllocator& allocator) : allocator_(allocator) {
  MutexLock lock(allocator_.mutex_);
  began_ = ++allocator_.events_;
  allocator_.began_.insert(began_);
}

RowidAllocator::Share::~Share() {
  MutexLock lock(allocator_.mutex_);
  allocator_.began_.erase(began_);
  const std::uint64_t now = ++allocator_.events_;
  for (const auto& [name, held] : held_) {
    std::map<std::int64_t, Range>& ranges = allocator_.tables_[name].ranges;
    for (const std::int64_t first : held.firsts) {
      const auto range = ranges.find(first);
      if (range == ranges.end() || range->second.holder != began_) continue;
      range->second.released = now;
      if (!is_kept_) ranges.erase(range);
    }
  }
}

std::int64_t RowidAllocator::Share::choose(std::string_view name, std::int64_t own) {
  if (own > kRowidMax) return own;
  auto mine = held_.find(name);
  if (mine == held_.end()) mine = held_.emplace(name, Held()).first;
  Held& held = mine->second;
  const bool goes_on = !held.firsts.empty() && held.own <= own && own <= held.end;
  // An id whose row was rolled back or deleted is used again, as SQLite would.
  if (goes_on && own < held.end) return std::max(own, held.first);

  MutexLock lock(allocator_.mutex_);
  Table& table = allocator_.tables_[mine->first];
  const bool extends = goes_on && table.first_free(began_, own, 0) == own;
  const std::int64_t rowid = extends ? own : table.first_free(began_, own, table.room);
  if (rowid > kRowidMax) return own;
  table.cut_at(rowid);
  if (!extends) {
    held.own = own;
    held.first = held.firsts.emplace_back(rowid);
  }
  held.end = rowid + 1;
  table.ranges[held.first] = {.end = held.end, .holder = began_};
  return rowid;
}

std::int64_t RowidAllocator::Table::first_free(std::uint64_t holder, std::int64_t own,
                                               std::int64_t gap) const {
  std::int64_t rowid = own + gap;
  auto next = ranges.upper_bound(own);
  if (next != ranges.begin()) --next;
  for (; next != ranges.end() && next->first <= rowid + gap; ++next) {
    const Range& range = next->second;
    // The view has the outcome of those that ended earlier, so SQLite knows which ids they used.
    if (range.holder == holder || range.released < holder || range.end <= own) continue;
    rowid = std::max(rowid, range.end + gap);
  }
  return rowid;
}

void RowidAllocator::Table::cut_at(std::int64_t rowid) {
  ranges.erase(rowid);
  const auto behind = ranges.upper_bound(rowid);
  if (behind == ranges.begin()) return;
  std::int64_t& end = std::prev(behind)->second.end;
  end = std::min(end, rowid);
}

void RowidAllocator::Table::compact(std::uint64_t oldest) {
  Range* before = nullptr;  // if it has ended
  for (auto next = ranges.begin(); next != ranges.end();) {
    Range& range = next->second;
    const bool is_needed = range.released >= oldest;
    const bool joins = is_needed && range.released != kOpen && before != nullptr &&
                       next->first <= before->end + kRoomMax;
    if (joins) {
      before->end = range.end;
      before->released = std::max(before->released, range.released);
    } else if (is_needed) {
      before = range.released == kOpen ? nullptr : &range;
    }
    next = is_needed && !joins ? std::next(next) : ranges.erase(next);
  }
}

void RowidAllocator::note_taken(const std::string& name, TimePoint now) {
  MutexLock lock(mutex_);
  Table& table = tables_[name];
  if (table.room > 0 && now - table.room_changed < kRoomGrowsAfter) return;
  table.room = std::clamp(table.room * kRoomFactor, kRoomMin, kRoomMax);
  table.room_changed = now;
}

bool RowidAllocator::tidy(TimePoint now) {
  MutexLock lock(mutex_);
  const std::uint64_t oldest = began_.empty() ? UINT64_MAX : *began_.begin();
  for (auto& [name, table] : tables_) {
    table.compact(oldest);
    if (table.room == 0 || now - table.room_changed < kRoomShrinksAfter) continue;
    table.room = table.room > kRoomMin ? table.room / kRoomFactor : 0;
    table.room_changed = now;
  }
  std::erase_if(tables_, [](const auto& each) {
    return each.second.ranges.empty() && each.second.room == 0;
  });
  return !tables_.empty();
}

}  // namespace rqlite::transactions
