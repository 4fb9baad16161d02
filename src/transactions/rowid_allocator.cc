#include "transactions/rowid_allocator.h"

#include <algorithm>
#include <chrono>

namespace rqlite::transactions {
namespace {

constexpr std::int64_t kRoomMin = 16;
constexpr std::int64_t kRoomMax = 1024;
constexpr std::int64_t kRoomFactor = 4;
// Transactions that were open together are refused together, which counts once.
constexpr std::chrono::milliseconds kRoomGrowsAfter{100};
constexpr std::chrono::minutes kRoomShrinksAfter{1};
// Above this, ids might overflow.
constexpr std::int64_t kRowidMax = INT64_MAX - 2 * kRoomMax;

}  // namespace

RowidAllocator::Share::Share(RowidAllocator& allocator) : allocator_(allocator) {
  MutexLock lock(allocator_.mutex_);
  began_ = ++allocator_.events_;
  allocator_.began_.insert(began_);
}

RowidAllocator::Share::~Share() {
  MutexLock lock(allocator_.mutex_);
  allocator_.began_.erase(began_);
  for (const auto& [name, range] : ranges_) {
    Table& table = allocator_.tables_.at(name);
    table.holders--;
    table.released = ++allocator_.events_;
  }
}

std::int64_t RowidAllocator::Share::choose(std::string_view name, std::int64_t own) {
  MutexLock lock(allocator_.mutex_);
  auto found = allocator_.tables_.find(name);
  if (found == allocator_.tables_.end()) found = allocator_.tables_.emplace(name, Table()).first;
  Table& table = found->second;
  auto held = ranges_.find(name);
  // The view has the outcome of all earlier holders, so SQLite knows which ids they used.
  if (table.holders == 0 && table.released < began_) table.next = own;
  if (std::max(own, table.next) > kRowidMax) return own;
  if (held == ranges_.end()) {
    table.holders++;
    table.next = std::max(own, table.next) + table.room;
    held = ranges_.emplace(name, Range{table.next, table.next}).first;
  }
  // An id whose row was rolled back or deleted is used again, as SQLite would.
  Range& range = held->second;
  if (std::max(own, range.first) >= range.end && range.end != table.next) {
    range.first = range.end = std::max(own, table.next);
  }
  const std::int64_t rowid = std::max(own, range.first);
  if (rowid >= range.end) table.next = range.end = rowid + 1;
  return rowid;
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
    if (table.room == 0 || now - table.room_changed < kRoomShrinksAfter) continue;
    table.room = table.room > kRoomMin ? table.room / kRoomFactor : 0;
    table.room_changed = now;
  }
  std::erase_if(tables_, [oldest](const auto& each) {
    const Table& table = each.second;
    return table.holders == 0 && table.room == 0 && table.released < oldest;
  });
  return !tables_.empty();
}

}  // namespace rqlite::transactions
