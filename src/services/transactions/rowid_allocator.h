#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "storage/sqlite/rowids.h"

namespace rqlite::transactions {

// Reserves rowids for the open transactions of a node. SQLite alone would tell two transactions
// that insert into one table the same next id, and the second one would be refused.
//
// A transaction starts from SQLite's choice on its branch, which follows the committed rows and its
// own, and skips the ids that others have reserved there. So a transaction that is alone gets
// SQLite's own ids, and a large id that was never committed moves no other id.
//
// Writes without a transaction know nothing of this class, and may take a reserved id. After that,
// transactions leave room around their ids in that table, until it has been quiet for a minute.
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

    std::int64_t choose(std::string_view name, std::int64_t own) override;
    // The transaction may be committed. Its ids stay reserved against those whose views are older.
    void keep() { is_kept_ = true; }

   private:
    // What it has in one table. Its last range has the ids from `first` up to, but without, `end`.
    struct Held {
      std::int64_t own = 0;  // SQLite's choice when that range began
      std::int64_t first = 0;
      std::int64_t end = 0;
      std::vector<std::int64_t> firsts;  // of all its ranges
    };
    RowidAllocator& allocator_;
    std::uint64_t began_ = 0;
    std::map<std::string, Held, std::less<>> held_;
    bool is_kept_ = false;
  };

  // A transaction was refused, perhaps because another write took one of its ids in `table`.
  void note_taken(const std::string& table, TimePoint now) EXCLUDES(mutex_);
  // Shrinks the room in quiet tables, and forgets unused ones. Returns whether any table is left.
  bool tidy(TimePoint now) EXCLUDES(mutex_);

 private:
  static constexpr std::uint64_t kOpen = UINT64_MAX;
  struct Range {
    std::int64_t end = 0;            // the first id behind it
    std::uint64_t holder = 0;        // the event at which its share began
    std::uint64_t released = kOpen;  // and the one at which it ended
  };
  struct Table {
    // The first id from `own` + `gap` on that the share `holder` may have, with `gap` free ids
    // between it and the ranges of others.
    [[nodiscard]] std::int64_t first_free(std::uint64_t holder, std::int64_t own,
                                          std::int64_t gap) const;
    // Cuts `rowid` and all behind it off the range that has it, if there is one.
    void cut_at(std::int64_t rowid);
    // Drops the ranges that ended before the event `oldest`, and joins ended neighbors.
    void compact(std::uint64_t oldest);

    std::map<std::int64_t, Range> ranges;  // by their first ids; they do not overlap
    std::int64_t room = 0;
    TimePoint room_changed;
  };

  Mutex mutex_;
  std::uint64_t events_ GUARDED_BY(mutex_) = 0;       // orders the beginnings and ends of shares
  std::set<std::uint64_t> began_ GUARDED_BY(mutex_);  // of all shares
  std::map<std::string, Table, std::less<>> tables_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::transactions
