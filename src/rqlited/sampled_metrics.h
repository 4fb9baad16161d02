#pragma once

#include <string>

#include "api/http/local_node.h"
#include "common/base/file_system.h"
#include "common/base/pause.h"
#include "common/base/thread.h"

namespace rqlite::rqlited {

// Fills a node's window of samples. They reach the disk only in save(), so that an idle node writes
// nothing, and a crash loses them.
//
// Threads: its own, "samples". Only one other may use this object.
class SampledMetrics {
 public:
  // Reads the samples that the last stop has left in `directory`, and starts the thread.
  // Precondition: `node` is open. Both references must outlive *this.
  SampledMetrics(http::LocalNode& node, FileSystem& files, const std::string& directory);
  ~SampledMetrics() { stop(); }
  SampledMetrics(const SampledMetrics&) = delete;
  SampledMetrics& operator=(const SampledMetrics&) = delete;

  // Takes a last sample, and ends the thread.
  void stop();
  // Keeps the samples for the next start. A failure is only logged.
  void save();

 private:
  void restore();
  void run();

  http::LocalNode& node_;
  FileSystem& files_;
  const std::string path_;
  const std::string node_id_;
  Pause pause_;
  Thread thread_;
};

}  // namespace rqlite::rqlited
