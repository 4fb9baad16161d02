#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/status.h"
#include "storage/raft/core.h"
#include "storage/raft/types.h"

namespace rqlite::raft {

// A read that must see every write acknowledged before it began. The driver calls either ready() or
// failed(), once, on its thread.
class Read {
 public:
  virtual ~Read() = default;
  // The read may run once this node has applied everything up to `index`.
  virtual void ready(Index index) = 0;
  virtual void failed(const Status& why) = 0;
  // Whether its timeout has expired. Checked from time to time.
  [[nodiscard]] virtual bool is_late() const { return false; }
};

// Groups linearizable reads, so that all waiting reads share one confirmation of leadership. The
// core drops requests for many reasons (a leader that has not committed in its term yet, a lost
// message), so unanswered requests are retried. Not thread-safe.
class ReadRounds {
 public:
  void add(std::unique_ptr<Read> read) { fresh_.push_back(std::move(read)); }

  // Sends one request for the reads added since the last call.
  void ask(Core& core);
  // Retries all unanswered reads.
  void ask_again(Core& core);
  // The core confirmed the round named by `context`, which also confirms all earlier rounds.
  void confirmed(BytesView context, Index index);
  void fail_all(const Status& why);
  void fail_late(const Status& why);

  [[nodiscard]] bool empty() const { return fresh_.empty() && rounds_.empty(); }

 private:
  struct Round {
    std::uint64_t number;
    std::vector<std::unique_ptr<Read>> reads;
  };

  // Asks the core to confirm all rounds up to `last_number_`.
  void request(Core& core) const;

  std::uint64_t last_number_ = 0;
  std::vector<std::unique_ptr<Read>> fresh_;
  std::deque<Round> rounds_;  // requested, by number
};

}  // namespace rqlite::raft
