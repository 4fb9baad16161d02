#include <array>
#include <numeric>

#include "api/monitoring/subsystems.h"
#include "common/base/duration.h"

namespace rqlite::monitoring {
namespace {

// In the order of queue::FlushReason.
constexpr std::array<std::string_view, queue::kFlushReasons> kReasons = {
    "reason=\"size\"", "reason=\"time\"", "reason=\"waiter\"", "reason=\"drain\""};

void add_spool_metrics(MetricsText& text, const queue::Report& report) {
  text.gauge("rqlite_queue_backlog", "Accepted requests that wait only in the spool.",
             report.backlog);
  text.gauge("rqlite_queue_spool_bytes",
             "Used size of the spool segments that have unapplied requests.", report.spool_bytes);
  text.gauge("rqlite_queue_spool_max_bytes", "Maximum size of the spool; 0 if it is disabled.",
             report.spool_bytes_max);
  text.counter("rqlite_queue_spool_syncs_total",
               "Syncs of the spool, for requests that were not applied within the sync interval.",
               report.spool_syncs);
  text.counter("rqlite_queue_unspooled_requests_total",
               "Requests that the spool could not take, so that their clients had to wait.",
               report.unspooled_requests);
  text.counter("rqlite_queue_lost_requests_total",
               "Accepted requests whose records in the spool were missing or corrupt.",
               report.lost_requests);
  text.gauge("rqlite_queue_dead_letters", "Failed queued requests that this node keeps.",
             report.dead_letters);
  text.gauge("rqlite_queue_dead_letter_bytes", "Size of the dead letters on disk.",
             report.dead_letter_bytes);
  text.gauge("rqlite_queue_dead_letters_full",
             "1 while the dead letters are full, so that failing requests get status 503.",
             std::uint64_t{report.are_dead_letters_full});
}

}  // namespace

JsonTree queue_statistics(const queue::Report& report, const queue::Batcher::Limits& limits) {
  JsonTree tree;
  tree["batch_size"] = limits.batch_size;
  tree["max_bytes"] = limits.bytes_max;
  tree["timeout"] = format_duration(limits.timeout);
  tree["depth"] = report.depth;
  tree["bytes"] = report.bytes;
  tree["in_flight"] = report.in_flight;
  tree["applied"] = report.applied;
  tree["failed_requests"] = report.failed_requests;
  tree["backlog"] = report.backlog;
  tree["spool_bytes"] = report.spool_bytes;
  tree["spool_max_bytes"] = report.spool_bytes_max;
  tree["dead_letters"] = report.dead_letters;
  tree["dead_letters_full"] = report.are_dead_letters_full;
  return tree;
}

JsonTree queue_status(const queue::Report& report, const queue::Batcher::Limits& limits) {
  JsonTree tree = queue_statistics(report, limits);
  tree["max_size"] = limits.capacity;
  tree["sequence_number"] = report.persisted;
  return tree;
}

void add_queue_metrics(MetricsText& text, queue::WriteQueue& queue) {
  const queue::Report report = queue.report();
  text.gauge("rqlite_queue_depth", "Accepted requests waiting to be flushed in a batch.",
             report.depth);
  text.gauge("rqlite_queue_bytes",
             "Encoded size of the requests that wait in the memory of the write queue.",
             report.bytes);
  text.gauge("rqlite_queue_capacity", "Maximum number of requests in the write queue.",
             queue.limits().capacity);
  text.gauge("rqlite_queue_in_flight", "Requests in batches that are in flight.", report.in_flight);
  text.gauge("rqlite_queue_waiting_for_room",
             "Requests waiting for free capacity in the write queue.", report.waiting_for_room);
  text.gauge("rqlite_queue_oldest_age_seconds",
             "Age of the oldest request that is queued or in flight.", report.oldest_age);
  text.counter("rqlite_queue_requests_total", "Requests that were accepted.", report.requests);
  text.counter("rqlite_queue_batches_total", "Batches that were applied.", report.batches);
  text.counter("rqlite_queue_flushes_total", "Batches flushed from the write queue, by trigger.");
  for (std::size_t i = 0; i < kReasons.size(); i++) {
    text.sample(report.flushes[i], kReasons[i]);
  }
  text.counter("rqlite_queue_resends_total", "Batches that were sent again.", report.resends);
  text.counter("rqlite_queue_refused_requests_total", "Requests that were refused, by reason.");
  text.sample(report.refused_full, "reason=\"full\"");
  text.sample(report.refused_large, "reason=\"too_large\"");
  text.sample(report.refused_stopping, "reason=\"stopping\"");
  text.counter("rqlite_queue_executed_requests_total",
               "Queued requests that were executed, with or without an error.",
               report.executed_requests);
  text.counter("rqlite_queue_failed_requests_total",
               "Queued requests that were executed with at least one error.",
               report.failed_requests);
  text.counter(
      "rqlite_queue_replayed_requests_total",
      "Requests answered with the outcome of an earlier request with the same idempotency key.",
      report.replayed_requests);
  add_spool_metrics(text, report);
  text.histogram("rqlite_queue_batch_requests", "Requests in a batch.", report.batch_requests);
  text.histogram("rqlite_queue_wait_seconds", "Time that a request spent in the write queue.",
                 report.queue_seconds);
  text.histogram("rqlite_queue_commit_seconds",
                 "Latency of a batch, from its flush until it was applied.", report.commit_seconds);
}

void add_queue_counts(CounterMaps& maps, const queue::Report& report) {
  using queue::AttemptFailure;
  const auto at = [](const auto& counts, auto why) {
    return counts[static_cast<std::size_t>(why)];
  };
  put(maps["http"],
      {{"queued_executions_num_stmts_rx", report.statements_sent},
       {"queued_executions_num_stmts_tx", report.statements_applied},
       {"queued_executions_ok", report.batches},
       {"queued_executions_failed", std::reduce(report.failures.begin(), report.failures.end())},
       {"queued_executions_no_leader", at(report.failures, AttemptFailure::kNoLeader)},
       {"queued_executions_not_leader", at(report.failures, AttemptFailure::kNotLeader)},
       {"queued_executions_leadership_lost", at(report.failures, AttemptFailure::kLost)},
       {"queued_executions_unknown_error", at(report.failures, AttemptFailure::kOther)}});
  put(maps["queue"], {{"objects_rx", report.statements_accepted},
                      {"objects_tx", report.statements_sent},
                      {"num_timeout", at(report.flushes, queue::FlushReason::kTime)},
                      // The queue is told to flush only when the node stops.
                      {"num_flush", at(report.flushes, queue::FlushReason::kDrain)}});
}

void add_queue_gauges(CounterMaps& maps, const queue::Report& report) {
  put(maps["queue.state"], {{"depth", report.depth},
                            {"in_flight", report.in_flight},
                            {"backlog", report.backlog},
                            {"spool_bytes", report.spool_bytes},
                            {"dead_letters", report.dead_letters}});
}

}  // namespace rqlite::monitoring
