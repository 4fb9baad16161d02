#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/status.h"
#include "storage/command/command.h"
#include "storage/replica/propose/disk_watch.h"
#include "storage/replica/propose/resources.h"

namespace rqlite::replica {

class Machine;

// The leader's preflight: it runs a write without storing it, to learn whether it fits. That takes
// as long as the write, so it is only for these cases:
// - At level 5, the members have deferred the request, because its worst case exceeds the disk.
// - Space is short, and the entry cannot be tentative, or is too large to risk a second copy in the
//   log.
// - Only the disk's reserve is left, which is for writes that add no rows.
// - The cluster's level is below 4, so that entries have no budget.
//
// Threads: that which applies entries, between two apply rounds.
class PreflightCheck {
 public:
  // `measure` returns the resources as they are at that moment.
  explicit PreflightCheck(std::function<Resources()> measure) : measure_(std::move(measure)) {}

  // For a write that was not deferred.
  [[nodiscard]] static bool is_needed(const command::Header& header, const Resources& resources,
                                      std::size_t batch_bytes);

  using Rows = DiskWatch::Rows;  // only from level 5 on

  // Returns kDiskFull if a request in `batch` does not fit. In the batch of a queue, which has a
  // `place`, such a request is replaced by one that fails, unless the disk is full for all. So is
  // any request that exceeds the budget that its entry cannot have. Returns the error of `ended` as
  // soon as it is one. It may replace the worst cases in the header's budget by what it has
  // measured. Returns kDeadline for a request that exceeds the header's first steps.
  Status run(Machine& machine, command::Header& header, const Resources& resources,
             const std::optional<command::StreamPlace>& place, Bytes& batch,
             const std::function<Status()>& ended, Rows rows = Rows::kMayGrow);

 private:
  // For each request, why it does not fit; empty if it does.
  using Refusals = std::vector<std::string>;
  struct Checked {
    std::optional<command::StreamPlace> place;
    Refusals refusals = {};
    // The budget's limit for rewritten pages, if a preflight has replaced the worst cases.
    std::optional<std::uint64_t> rewritten_bytes = {};
  };

  // The pages that the earlier requests of a batch have written: sorted, each once.
  using Pages = std::vector<std::uint32_t>;

  // For the only request of an entry, from level 5 on.
  Status measure_request(Machine& machine, command::Header& header, const Resources& resources,
                         BytesView request, const std::function<Status()>& ended, Rows rows) const;
  // For any other request.
  Status check_request(Machine& machine, command::Header& header, const Resources& resources,
                       BytesView request, std::size_t batch_bytes, Pages& earlier,
                       const std::function<Status()>& ended) const;

  const std::function<Resources()> measure_;
  // A queue sends a batch again while the first copy is being checked.
  std::deque<Checked> checked_;
};

}  // namespace rqlite::replica
