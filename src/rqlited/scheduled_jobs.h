#pragma once

#include <optional>
#include <string>
#include <vector>

#include "api/monitoring/writers.h"
#include "rqlited/reloaded_file.h"
#include "services/jobs/runner.h"

namespace rqlite::rqlited {

class JobsFile : public ReloadedFile<std::vector<jobs::Job>> {
 public:
  JobsFile(const std::string& path, FileSystem& files, const Clock& clock);
};

// -jobs. Without it, all methods do nothing.
//
// Threads: the main thread, except that add_to() may run on any.
class ScheduledJobs {
 public:
  ScheduledJobs(const std::string& path, const Clock& clock);  // `clock` must outlive it

  // Fails if the file is invalid.
  Status open();
  // Keeps the present jobs if it is, and logs either outcome.
  void reload();
  // As for jobs::Runner.
  void start(replica::ClusterMember& self, requests::Requests& requests);
  void stop() { runner_.stop(); }

  void add_to(json::JsonTree& tree) const;
  void add_to(monitoring::MetricsText& text) const;

 private:
  std::optional<JobsFile> file_;
  jobs::Runner runner_;
};

}  // namespace rqlite::rqlited
