#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/mutex.h"
#include "sqlite/rowids.h"

namespace rqlite::transactions {

// Sets rowids aside for the open transactions of a node. SQLite alone would tell two transactions
// that insert into one table the same next id, and the second one would be refused.
//
// A transaction that is alone gets SQLite's own ids. Writes without a transaction know nothing of
// this class, and may take an id that was set aside. After that, transactions leave room before
// their ids in that table, until it has been quiet for a minute.
//
// Thread-safe.
class RowidAllocator {
 public:
  // The ids of one transaction. Create it before the view is taken, and destroy it when the outcome
  // is applied. The allocator must outlive it. One thread at a time.
  class Share final : public sqlite::RowidSource {
   public:
    explicit Share(RowidAllocator& allocator);
    ~Share() override;
    Share(const Share&) = delete;
    Share& operator=(const Share&) = delete;

    std::int64_t choose(std::string_view table, std::int64_t own) override;

   private:
    // The ids from `first` up to, but without, `end`.
    struct Range {
      std::int64_t first = 0;
      std::int64_t end = 0;
    };
    RowidAllocator& allocator_;
    std::uint64_t began_ = 0;
    std::map<std::string, Range, std::less<>> ranges_;  // the last one in each table
  };

  // A transaction was refused, perhaps because another write took one of its ids in `table`.
  void note_taken(const std::string& table, TimePoint now) EXCLUDES(mutex_);
  // Shrinks the room in quiet tables, and forgets unused ones. Returns whether any table is left.
  bool tidy(TimePoint now) EXCLUDES(mutex_);

 private:
  struct Table {
    std::int64_t next = 0;       // the first id that was not set aside
    int holders = 0;             // shares with ids in it
    std::uint64_t released = 0;  // the event at which a holder last ended
    std::int64_t room = 0;
    TimePoint room_changed;
  };

  Mutex mutex_;
  std::uint64_t events_ GUARDED_BY(mutex_) = 0;       // orders the beginnings and ends of shares
  std::set<std::uint64_t> began_ GUARDED_BY(mutex_);  // of all shares
  std::map<std::string, Table, std::less<>> tables_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::transactions
