#pragma once

#include <memory>
#include <string>
#include <utility>

#include "common/base/result.h"
#include "history_tool/options.h"
#include "services/history/replayer.h"

namespace rqlite::history_tool {

// A private temporary folder, with the database that is being restored and the extensions. It is
// beside the output, or in $TMPDIR or /var/tmp if there is none. The destructor deletes it.
class Workspace {
 public:
  // Fails if the output exists.
  static Result<std::unique_ptr<Workspace>> create(const Options& options, bool is_inexact);
  ~Workspace();
  Workspace(const Workspace&) = delete;
  Workspace& operator=(const Workspace&) = delete;

  [[nodiscard]] std::string database() const { return folder_ + "/db.sqlite"; }
  [[nodiscard]] const history::Replayer::Options& replay() const { return replay_; }

  // Makes database() the output, durably and in one step, unless the job is cancelled. Never
  // replaces a file.
  Status publish(const history::Progress& progress) const;

 private:
  Workspace(std::string folder, std::string output)
      : folder_(std::move(folder)), output_(std::move(output)) {}

  const std::string folder_;
  const std::string output_;
  history::Replayer::Options replay_;
};

Result<std::string> absolute_path(const std::string& path);

}  // namespace rqlite::history_tool
