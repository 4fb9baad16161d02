#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "storage/replica/apply/late_commit.h"
#include "storage/replica/apply/scattered_load.h"
#include "storage/replica/apply/writer_time.h"
#include "storage/replica/propose/resources.h"
#include "storage/replica/write.h"

namespace rqlite::queue {

// A leader and its writer, which store nothing, but take the time that the real ones would.
//
// It decides by the store's own rules: LateRound, ScatteredLoad, WriterTime and plan_write(). Its
// costs are those of a small server: a sync takes 2 ms, a row 15 µs, the commit of a page 6 µs,
// and its checkpoint 15 µs. Not thread-safe.
class WriterModel final : public replica::BatchSink {
 public:
  static constexpr std::uint64_t kPageBytes = 4096;
  static constexpr std::uint64_t kDatabaseBytes = 400 << 20;
  static constexpr std::chrono::microseconds kRowTakes{15};

  struct Options {
    bool has_random_keys = false;  // each row changes two of 20,000 index pages
    std::uint64_t free_bytes = 100 * kDatabaseBytes;
  };
  // What a request does.
  struct Work {
    std::size_t rows = 0;
    Nanos takes{0};
  };
  // What the model needs of the test.
  class World {
   public:
    virtual ~World() = default;
    // Advances the clock. Senders and the queue work meanwhile.
    virtual void pass(Nanos time) = 0;
    [[nodiscard]] virtual Work work_of(std::uint64_t number) const = 0;
    // Readers see all requests up to this one.
    virtual void on_visible(std::uint64_t number) = 0;
  };
  enum class Leader : std::uint8_t {
    kWorks,
    kIsMissing,
    kRefuses,
    kIsStarved,  // it executes nothing, and each batch times out after 5 s
  };

  // Both references must outlive it.
  WriterModel(Options options, World& world, const Clock& clock);

  raft::RaftId raft_id() override { return raft::RaftId(1); }
  replica::WriterLoad writer_load(TimePoint now) override;
  void write(Bytes batch, const command::StreamPlace& place,
             std::unique_ptr<replica::WriteCallback> callback) override;
  void confirm(raft::Index index, std::unique_ptr<replica::WriteCallback> callback) override;
  void listen(replica::BatchListener* listener) override { listener_ = listener; }

  // Proposes a write that is not queued, and calls `done` after its commit.
  void write_plain(Work work, replica::WriterTime::Work kind, std::function<void()> done);
  // Executes an entry, commits, or lets a moment pass.
  void step();

  void set_leader(Leader leader) { leader_ = leader; }
  [[nodiscard]] Nanos time_of_batches() { return writer_time_.of_batches(); }
  [[nodiscard]] std::size_t unanswered_entries() const { return log_.size() + round_.size(); }

 private:
  struct Entry {
    TimePoint proposed;
    replica::WriterTime::Work kind;
    // A batch has these.
    command::StreamPlace place = {};
    std::vector<std::size_t> request_bytes = {};
    std::unique_ptr<replica::WriteCallback> callback = nullptr;
    // Another write has these.
    Work work = {};
    std::function<void()> done = nullptr;
  };

  void execute(Entry& entry);
  // Returns whether the queue waits for the commit.
  bool execute_batch(const Entry& batch);
  // A long write runs after a first attempt, as an open entry.
  void execute_long(Work work, std::size_t bytes);
  void run(Work work);
  [[nodiscard]] int dirty_pages() const;
  [[nodiscard]] bool must_commit() const;
  // The size beyond which the WAL is emptied before the next entry.
  [[nodiscard]] std::uint64_t wal_bytes_max() const;
  void commit();
  void checkpoint();

  const Options options_;
  World& world_;
  const Clock& clock_;
  const replica::Resources resources_;
  replica::BatchListener* listener_ = nullptr;
  Leader leader_ = Leader::kWorks;
  replica::WriterTime writer_time_;
  replica::ScatteredLoad load_;

  std::deque<Entry> log_;  // not executed yet
  std::uint64_t executed_to_ = 0;
  std::uint64_t wal_bytes_ = 0;

  // The apply round.
  std::vector<Entry> round_;
  replica::LateRound late_;
  std::size_t rows_ = 0;
  std::size_t bytes_ = 0;
};

}  // namespace rqlite::queue
