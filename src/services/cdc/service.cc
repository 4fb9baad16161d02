#include "services/cdc/service.h"

#include <algorithm>
#include <utility>

#include "common/base/log.h"
#include "services/cdc/receiver.h"

namespace rqlite::cdc {

Service::Service(Options options, const Clock& clock)
    : options_(std::move(options)), clock_(clock), receiver_(make_receiver(options_.config)) {}

Result<std::unique_ptr<Service>> Service::open(Options options, FileSystem& files,
                                               const Clock& clock) {
  std::unique_ptr<Service> service(new Service(std::move(options), clock));
  Result<std::unique_ptr<ChangeQueue>> queue =
      ChangeQueue::open({.directory = service->options_.directory}, files, clock);
  if (!queue.ok()) return queue.error();
  service->queue_ = std::move(*queue);
  service->queue_->on_added([self = service.get()] { self->on_added(); });
  return service;
}

void Service::start(OtherMembers& members) {
  transmitter_ = std::make_unique<Transmitter>(
      options_.config, options_.node_id,
      Transmitter::Dependencies{*queue_, *receiver_, members, clock_});
  log("cdc-service", "service started with node ID {}", options_.node_id);
  thread_ = Thread("cdc", [this] { run(); });
}

void Service::stop() {
  std::vector<Question> unanswered;
  {
    MutexLock lock(mutex_);
    if (stopping_) return;
    stopping_ = true;
    unanswered.swap(questions_);
  }
  pause_.stop();
  receiver_->cancel();
  thread_.join();
  for (const Question& each : unanswered) each.then(Status(Code::kUnavailable, "the node stops"));
}

void Service::on_added() {
  {
    MutexLock lock(mutex_);
    if (!leads_ || !transmitter_ || queue_->length() < transmitter_->wakes_at()) return;
  }
  pause_.wake();
}

Status Service::erase(raft::Index erasure) {
  Status status = queue_->erase(erasure);
  pause_.wake();  // its thread deletes the delivered files
  return status;
}

void Service::set_leads(bool leads) {
  {
    MutexLock lock(mutex_);
    if (leads_ == leads) return;
    leads_ = leads;
  }
  log("cdc-service", "leadership changed, this node (ID:{}) {} CDC transmission", options_.node_id,
      leads ? "now leader, starting" : "no longer leader, pausing");
  pause_.wake();
}

void Service::set_cluster_id(const std::string& id) {
  MutexLock lock(mutex_);
  cluster_id_ = id;
}

void Service::voters_changed() {
  {
    MutexLock lock(mutex_);
    voters_changed_ = true;
  }
  pause_.wake();
}

void Service::note(const OtherMembers::Progress& progress) {
  queue_->deliver(progress.delivered);
  queue_->settle(progress.settled);
  pause_.wake();
}

void Service::ask(const Position& sent, Then then) {
  bool is_late = false;
  {
    MutexLock lock(mutex_);
    is_late = stopping_;
    if (!is_late) questions_.push_back({sent, std::move(then)});
  }
  if (is_late) return then(Status(Code::kUnavailable, "the node stops"));
  pause_.wake();
}

void Service::run() {
  while (true) {
    std::vector<Question> questions;
    bool leads = false;
    {
      MutexLock lock(mutex_);
      if (stopping_) return;
      questions.swap(questions_);
      leads = leads_;
      transmitter_->set_cluster_id(cluster_id_);
      if (std::exchange(voters_changed_, false)) transmitter_->announce_soon();
    }
    for (const Question& each : questions) {
      each.then(queue_->missed_after(each.sent));
    }
    const TimePoint next = transmitter_->run(leads);
    const TimePoint now = clock_.now();
    if (!pause_.sleep(std::max(next, now) - now)) return;
  }
}

Service::Report Service::report() {
  Report report;
  report.node_id = options_.node_id;
  report.directory = options_.directory;
  report.endpoint = shown_endpoint(options_.config.endpoint);
  report.service_id = options_.config.service_id;
  report.delivered = queue_->state().delivered.value();
  const std::uint64_t size = options_.config.batch_size;
  report.length = (queue_->length() + size - 1) / size;
  MutexLock lock(mutex_);
  report.leads = leads_;
  const ChangeQueue::Counters& queue = queue_->counters();
  static const Transmitter::Counters kNone;
  if (transmitter_) report.awaited = transmitter_->awaited();
  const Transmitter::Counters& sent = transmitter_ ? transmitter_->counters() : kNone;
  report.counters = {{"num_events_tx_ok", sent.sent},
                     {"num_events_tx_failed", sent.failed},
                     {"retries", sent.repeated},
                     {"dropped_failed_to_send", sent.dropped},
                     {"num_bytes_tx", sent.bytes},
                     {"snapshot_sync", queue.syncs},
                     {"batcher_writes", queue.added},
                     {"batcher_events_write", queue.added},
                     {"batcher_reads", sent.sent + sent.dropped},
                     {"batcher_write_ignored", queue.known},
                     {"fifo_enqueue_ignored", queue.known},
                     {"hwm_ignored", queue.delivered},
                     {"fifo_size", report.length}};
  return report;
}

}  // namespace rqlite::cdc
