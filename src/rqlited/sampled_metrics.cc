#include "rqlited/sampled_metrics.h"

#include "api/http/admin/status.h"
#include "common/base/log.h"
#include "storage/replica/members/cluster_member.h"

namespace rqlite::rqlited {

SampledMetrics::SampledMetrics(http::LocalNode& node, FileSystem& files,
                               const std::string& directory)
    : node_(node),
      files_(files),
      path_(directory + "/metrics-samples"),
      node_id_(node.member().node_id()),
      pause_(node.clock()) {
  restore();
  thread_ = Thread("samples", [this] { run(); });
}

void SampledMetrics::stop() {
  pause_.stop();
  thread_.join();
}

void SampledMetrics::save() {
  const Status saved = files_.replace_file(path_, node_.samples().save(node_id_));
  if (!saved.ok()) log("rqlited", "the samples of the metrics are lost: {}", saved.text());
}

void SampledMetrics::restore() {
  const Result<Bytes> text = files_.read_file(path_);
  if (!text.ok()) return;  // the charts then begin empty, as after a crash
  node_.samples().restore(*text, node_id_);
  (void)files_.remove(path_);  // this only frees its space
}

void SampledMetrics::run() {
  const auto take_sample = [this] {
    const monitoring::Reading reading = http::read_for_sample(node_);
    node_.samples().add(reading.sample(node_.clock().wall_now()));
  };
  do {
    take_sample();
  } while (pause_.sleep(monitoring::SampleWindow::kInterval));
  take_sample();
}

}  // namespace rqlite::rqlited
