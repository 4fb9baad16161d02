#pragma once

#include <functional>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "common/base/clock.h"
#include "deployments/scheduler.h"
#include "deployments/sim_bucket.h"
#include "fakes/sim_file_system.h"

namespace rqlite::deployments {

// A container's files, which a later one may get.
struct Volume {
  SimFileSystem files;
  std::vector<std::string> spool;  // the rows of queued writes
  std::uint64_t batches = 0;

  // Whether the spool or any file has this text.
  [[nodiscard]] bool has(const std::string& text, const std::string& folder = "/data");
};

// One run of rqlited with -auto-restore and -auto-backup, and a client that writes to it.
class Container {
 public:
  struct Setup {
    SimBucket& bucket;
    Random& random;
    Volume& volume;
    std::string storage_file;  // the content
    std::string locks;         // a folder on the real disk
    Nanos writes_apart;        // on average
    // Called on the container's threads.
    std::function<void(Container&, const std::string& row)> on_acknowledged;
    std::function<void(Container&)> on_exit;
  };
  enum class Life : std::uint8_t { kRunning, kPaused, kCrashed, kExited };

  // Starts it. It must never be destroyed, because its threads may only be suspended.
  explicit Container(Setup setup);

  // As SIGTERM, SIGKILL, SIGSTOP and SIGCONT.
  void terminate() { stop_.request_stop(); }
  void kill();
  void pause();
  void resume();

  // Returns those of `rows` that the database lacks. Precondition: it takes writes.
  std::vector<std::string> lacks(const std::vector<std::string>& rows);
  // Sends the write of `row` again, and returns whether its idempotency key was known.
  bool knows_key_of(const std::string& row);

  [[nodiscard]] scheduler::Group id() const { return group_; }
  [[nodiscard]] Volume& volume() const { return setup_.volume; }
  [[nodiscard]] Link& link() { return link_; }
  [[nodiscard]] Life life() const { return life_; }
  [[nodiscard]] bool is_alive() const { return life_ == Life::kRunning || life_ == Life::kPaused; }
  [[nodiscard]] bool is_terminated() const { return stop_.stop_requested(); }
  [[nodiscard]] std::optional<int> exit_status() const { return exit_status_; }
  // As /readyz.
  [[nodiscard]] bool takes_writes() const;
  // Why it takes none; empty if it has not got as far as giving a reason.
  [[nodiscard]] std::string refusal() const;

 private:
  class Node;

  int run();

  const Setup setup_;
  Link link_;
  std::stop_source stop_;
  Life life_ = Life::kRunning;
  std::optional<int> exit_status_;
  Node* node_ = nullptr;
  int rows_ = 0;
  const scheduler::Group group_;
};

}  // namespace rqlite::deployments
