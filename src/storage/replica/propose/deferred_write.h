#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "common/base/bytes.h"
#include "storage/command/command.h"
#include "storage/replica/write.h"

namespace rqlite::replica {

// Requests that the members have deferred (command::Header::is_tentative and first_steps), for
// another entry.
struct DeferredWrite {
  Bytes batch;
  std::optional<command::StreamPlace> place;
  std::optional<command::Origin> origin;
  std::unique_ptr<WriteCallback> callback;
  // How many entries have deferred it without running anything. If there was one, it is a single
  // request, which needs an open entry.
  int deferrals = 0;

  // The entry for `requests`, with this write's origin or place.
  [[nodiscard]] Bytes encode(Bytes requests, const command::Header& header) const {
    return origin ? command::encode_command(std::move(requests), header, *origin)
                  : command::encode_command(std::move(requests), header, place);
  }
};

// Is called on the thread that applies entries. Must not block.
using ProposeAgain = std::function<void(DeferredWrite)>;

// Returns the callback for an entry that may defer. It passes deferred requests to `again`, in
// their order and one entry at a time, and tells `callback` once all of them have run. For example,
// if the worst case of B does not fit, the batch ABC takes these entries:
//
//   ABC  runs A. B might fit once the WAL no longer has the pages of A
//   BC   runs nothing
//   B    as an open entry
//   C
//
// `callback` never hears that the entry is committed, because later entries can overtake its rest.
// `deferrals` is that of the entry's DeferredWrite, or 0.
std::unique_ptr<WriteCallback> continue_if_deferred(std::unique_ptr<WriteCallback> callback,
                                                    int deferrals, ProposeAgain again);

// Leaves only the first requests in `write`: as many as have `bytes_max`, but at least one, and not
// all. Once they have run, the rest goes to `again`, as if the members had deferred it.
// Precondition: it has several requests.
void defer_beyond(std::uint64_t bytes_max, DeferredWrite& write, ProposeAgain again);

}  // namespace rqlite::replica
