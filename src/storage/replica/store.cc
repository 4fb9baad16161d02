#include "storage/replica/store.h"

#include <utility>

#include "storage/replica/store_parts.h"

namespace rqlite::replica {

Result<std::unique_ptr<Store>> Store::open(Options options, FileSystem& files, const Clock& clock,
                                           std::optional<snapshot::DirectoryLock> lock) {
  std::unique_ptr<Store> store(new Store());
  store->parts_ = std::make_unique<Parts>(*store, std::move(options), files, clock);
  RETURN_IF_ERROR(store->parts_->start(std::move(lock)));
  return store;
}

Store::Store() = default;
Store::~Store() { close(std::chrono::seconds(0)); }

Database& Store::database() { return *parts_->database_; }
ClusterMember& Store::member() { return *parts_->member_; }
DataDirectory& Store::directory() { return *parts_->directory_; }
Inbox& Store::inbox() { return *parts_->inbox_; }
Integrity& Store::integrity() { return *parts_->integrity_; }
ClusterView& Store::view() { return parts_->view_; }
Consensus& Store::consensus() { return *parts_->consensus_; }
snapshot::SetAside& Store::set_aside() { return parts_->set_aside_; }
dedup::ClientSessions& Store::sessions() { return parts_->outcomes_; }

void Store::listen(BatchListener* listener) {
  if (parts_->machine_) parts_->machine_->listen(listener);  // a closed store has no results
}

WriterLoad Store::writer_load(TimePoint now) const {
  Machine& machine = *parts_->machine_;
  WriterLoad load = machine.writer_time().load(now);
  load.in_flight_bytes_max = machine.space().in_flight_bytes_max();
  return load;
}

Nanos Store::time_of_batches() const { return parts_->machine_->writer_time().of_batches(); }

WallTime Store::written_before_term() const {
  const WallTime time = parts_->machine_->written_before_term();
  return time != WallTime() ? time : parts_->first_snapshot_at_;
}

raft::Index Store::last_change() const { return parts_->machine_->last_change(); }

WallTime Store::changed_at() const { return parts_->changed_at_; }

Store::Applying Store::applying() { return parts_->writer_->running().report(); }
Store::Applying Store::stuck_request() { return parts_->apply_watch_->stuck(); }

Store::Report Store::report() { return parts_->report(); }
const Store::Options& Store::options() const { return parts_->options_; }
const snapshot::DatabaseFiles& Store::paths() const { return parts_->paths_; }

void Store::begin_stop() { parts_->begin_stop(); }
void Store::close(std::chrono::nanoseconds timeout) { parts_->close(timeout); }

}  // namespace rqlite::replica
