#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/result.h"
#include "services/history/base.h"
#include "services/history/entry.h"
#include "services/history/interval.h"
#include "storage/execution/group_apply.h"

namespace rqlite::history {

// The writes that an earlier run has recorded after its last snapshot. They are committed, so they
// are the node's history even before the log brings them again, which may need a quorum.
//
// Its file is that run's newest interval, or a copy of the start block and these blocks of writes.
struct Tail {
  BlockReader reader;  // keeps the file readable after its deletion; use a copy
  Base start;          // says who has applied the writes; only those after its index count
  std::vector<BlockReader::Place> blocks;  // not empty

  [[nodiscard]] std::uint64_t last() const { return blocks.back().header.block.index; }
  [[nodiscard]] std::uint64_t bytes() const { return blocks.back().end(); }

  // The writes after `start.index`, from `offset` up to the first block that a crash has torn. Null
  // if there are none.
  static std::shared_ptr<const Tail> find(BlockReader reader, Base start, std::uint64_t offset);
};

// Compares a tail with the entries that the node applies again. They differ if the log was lost, or
// if an extension is not deterministic. Not thread-safe.
class TailCheck {
 public:
  explicit TailCheck(std::shared_ptr<const Tail> tail)
      : tail_(std::move(tail)), reader_(tail_->reader) {}
  TailCheck(const TailCheck&) = delete;
  TailCheck& operator=(const TailCheck&) = delete;

  [[nodiscard]] const std::shared_ptr<const Tail>& tail() const { return tail_; }
  // Whether the tail has the same writes and outcomes as the next entries, which end at `index`.
  Result<bool> agrees_with(std::span<const execution::GroupApply::Work> entries,
                           std::uint64_t index);

 private:
  // The first entry that is not compared yet; null at the end.
  Result<const Entry*> peek();

  const std::shared_ptr<const Tail> tail_;
  BlockReader reader_;
  std::size_t next_block_ = 0;
  Bytes plain_;
  std::vector<Entry> entries_;  // of the block before; views into `plain_`
  std::size_t next_entry_ = 0;
};

}  // namespace rqlite::history
