#pragma once

#include <optional>
#include <string>
#include <vector>

#include "api/monitoring/writers.h"
#include "rqlited/reloaded_file.h"
#include "services/jobs/runner.h"

namespace rqlite::rqlited {

using JobsFile = ReloadedFile<std::vector<jobs::Job>>;

// -jobs. Without it, all methods do nothing.
//
// Threads: the main thread, except that add_to() may run on any.
class ScheduledJobs {
 public:
  // `copies` is -vacuum-into-dir. `clock` and `states` must outlive it.
  ScheduledJobs(const std::string& path, const std::string& copies, const Clock& clock,
                ReloadStates& states);

  // Fails if the file is invalid.
  Status open();
  // Keeps the present jobs if it is, and logs either outcome.
  void reload();
  // As for jobs::Runner.
  void check(replica::Database& database) {
    if (file_) runner_.check(database);
  }
  void start(replica::Store& store, requests::Requests& requests);
  void stop() { runner_.stop(); }

  void add_to(json::JsonTree& tree) const;
  void add_to(monitoring::MetricsText& text) const;

 private:
  std::optional<JobsFile> file_;
  jobs::Runner runner_;
};

}  // namespace rqlite::rqlited
