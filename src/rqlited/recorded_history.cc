#include "rqlited/recorded_history.h"

#include <optional>
#include <utility>

#include "common/base/date_time.h"
#include "common/base/duration.h"
#include "common/base/spare_space.h"
#include "rqlited/version.h"
#include "storage/replica/data_directory.h"
#include "storage/replica/store_options.h"
#include "storage/snapshot/snapshotter.h"

namespace rqlite::rqlited {

RecordedHistory::~RecordedHistory() { set_spare_space(nullptr, {}); }

Status RecordedHistory::observe(replica::Store::Options& store) {
  Result<history::Engine> engine =
      history::Engine::of(kRelease, store.connection, posix_file_system());
  if (!engine.ok()) return engine.error();
  set_spare_space(nullptr, {});  // the recorder of an earlier call
  recorder_ = std::make_unique<history::Recorder>(
      history::Recorder::Options{
          .directory = options_.data_directory,
          .engine = *std::move(engine),
          .retention = options_.history.value_or(history::Recorder::kDefaultRetention),
          .bytes_max = options_.history_size},
      posix_file_system_without_spare_space(), clock_);
  set_spare_space(recorder_.get(), options_.data_directory);
  store.observer = recorder_.get();
  return {};
}

history::Service& RecordedHistory::start(replica::Store& store, history::Eraser::Options erased) {
  eraser_ = std::make_unique<history::Eraser>(std::move(erased), posix_file_system(), clock_);
  eraser_->start();
  history::Service::Options options;
  options.eraser = eraser_.get();
  options.directory = options_.data_directory;
  options.states = {store.database().connection_settings(),
                    [&store] { return store.directory().scratch_path(); }};
  // If the snapshot fails, the recorder asks again.
  options.request_snapshot = [&store] {
    store.directory().snapshot(std::nullopt, [](const snapshot::Snapshotter::Outcome&) {});
  };
  service_ = std::make_unique<history::Service>(std::move(options), *recorder_,
                                                posix_file_system_without_spare_space(), clock_);
  sweeper_ = std::make_unique<undo::Sweeper>(store, *service_, clock_);
  has_started_ = true;
  return *service_;
}

void RecordedHistory::cancel_jobs() {
  if (service_) service_->jobs().close();
}

void RecordedHistory::stop() {
  sweeper_.reset();
  if (eraser_) eraser_->stop();
  if (service_) service_->stop();
}

void RecordedHistory::join() {
  if (service_) service_->join();
}

void RecordedHistory::add_to(json::JsonTree& tree) const {
  if (!has_started_) return;
  using json::JsonTree;
  const history::Recorder::Report report = recorder_->report();
  JsonTree& status = tree["history"];
  status["retention"] = format_duration(report.retention);
  status["recording"] = report.is_recording;
  status["bytes"] = report.bytes;
  status["budget_bytes"] = report.budget_bytes;
  status["discards"] = report.discards;
  status["shrinks"] = report.shrinks;
  const Status erasure = service_->erasure_state(report);
  status["erased_index"] = erasure.ok() ? report.erased_index : 0;
  if (!erasure.ok()) status["erasure_waits_for"] = erasure.text();
  if (report.intervals == 0) return;
  status["oldest"] = format_unix_milliseconds(report.oldest_unix_milliseconds);
  status["oldest_index"] = report.oldest_index;
}

void RecordedHistory::add_to(monitoring::MetricsText& text) const {
  if (!has_started_) return;
  const history::Recorder::Report report = recorder_->report();
  text.gauge("rqlite_history_recording", "Whether this node records history.",
             report.is_recording ? 1 : 0);
  text.gauge(
      "rqlite_history_oldest_timestamp_seconds",
      "Unix time of the oldest state in this node's history; 0 if there is none.",
      report.intervals == 0 ? 0 : static_cast<double>(report.oldest_unix_milliseconds) / 1000);
  text.gauge("rqlite_history_bytes", "Size of this node's history.",
             static_cast<double>(report.bytes));
  text.gauge("rqlite_history_budget_bytes", "Size beyond which the oldest history is deleted.",
             static_cast<double>(report.budget_bytes));
  text.counter("rqlite_history_discards_total",
               "Times that this node has discarded its history after an error.",
               static_cast<double>(report.discards));
  text.counter("rqlite_history_shrinks_total",
               "Times that this node has deleted unexpired history for space.",
               static_cast<double>(report.shrinks));
}

}  // namespace rqlite::rqlited
