#include "rqlited/erased_places.h"

#include <cstdint>
#include <memory>
#include <utility>

#include "common/base/pause.h"
#include "storage/replica/data_directory.h"
#include "storage/snapshot/database_files.h"

namespace rqlite::rqlited {
namespace {

// Makes a blocking attempt of `begin`, which takes the erasure's index and a callback.
template <typename Begin>
auto awaited_attempt(Begin begin) {
  return [begin](std::uint64_t index, const std::shared_ptr<Pause>& pause) {
    const Awaited<Status> outcome(pause);
    begin(raft::Index(index), outcome.taker());
    return outcome.wait_until(TimePoint::max())
        .value_or(Status(Code::kUnavailable, "the node stops"));
  };
}

}  // namespace

history::Eraser::Options erased_places(const std::string& directory, replica::Store& store,
                                       queue::WriteQueue& queue, cdc::Service* changes) {
  const snapshot::DatabaseFiles paths(directory);
  history::Eraser::Options options{.done_file = paths.erased(), .places = {}};
  options.places.push_back(
      {"the WAL", paths.raft(), awaited_attempt([&store](raft::Index, auto done) {
         store.directory().empty_wal(std::move(done));
       })});
  options.places.push_back(
      {"the Raft log", paths.log(), awaited_attempt([&store](raft::Index erasure, auto done) {
         store.directory().erase_log(erasure, std::move(done));
       })});
  options.places.push_back({"the queued writes from before it", paths.queue(),
                            awaited_attempt([&queue](raft::Index, auto done) {
                              queue.erase_spool([done = std::move(done)] { done(Status()); });
                            })});
  if (changes == nullptr) return options;
  options.places.push_back({"the captured changes", paths.changes(),
                            [changes](std::uint64_t erasure, const std::shared_ptr<Pause>&) {
                              return changes->erase(raft::Index(erasure));
                            }});
  return options;
}

}  // namespace rqlite::rqlited
