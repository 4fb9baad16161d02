#pragma once

#include <gtest/gtest.h>
#include <stdio.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <chrono>
#include <cstdlib>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "deployments/container.h"
#include "deployments/scheduler.h"
#include "deployments/sim_bucket.h"
#include "fakes/temporary_folder.h"
#include "services/archive/takeover.h"
#include "storage/replica/members/identity.h"
#include "storage/sqlite/alarm_thread.h"

namespace rqlite::deployments {

// For fixed sequences of events, in simulated time.
class ScenarioTest : public ::testing::Test {
 protected:
  explicit ScenarioTest(Provider provider = Provider::kAmazon) : bucket_(random_, provider) {}

  // The average time between the writes of a container's client.
  static constexpr Nanos kWrites = std::chrono::seconds(3);
  static constexpr Nanos kNeverWrites = std::chrono::hours(100'000);

  // Runs `scenario` in a child process, because the scheduler has no end.
  void simulate(const std::function<void()>& scenario) {
    (void)::fflush(stdout);
    const pid_t child = ::fork();
    if (child == 0) {
      constexpr rlimit kCpuSeconds{60, 60};
      ::setrlimit(RLIMIT_CPU, &kCpuSeconds);
      scheduler::begin(kSeed);
      sqlite::AlarmThread::instance();  // all containers share it
      stderr = ::fopencookie(this, "w", {nullptr, on_log, nullptr, nullptr});
      ::setlinebuf(stderr);
      scenario();
      if (HasFailure()) (void)::fputs(log_.c_str(), stdout);
      (void)::fflush(stdout);
      std::_Exit(HasFailure() ? 1 : 0);
    }
    int status = -1;
    ::waitpid(child, &status, 0);
    EXPECT_EQ(status, 0);
  }

  // Long enough for a start, a stop, or any timeout of a handover.
  static void settle() { scheduler::sleep(6 * archive::Takeover::kSilentAfter); }

  Container& start(Volume& volume, Nanos writes_apart) {
    const std::string storage_file = "{" + keys_ +
                                     R"("type": "s3", "interval": "1h", "continue_if_missing": true,
            "sub": {"region": "r", "bucket": "b", "path": "db.gz", "force_path_style": true,
                    "access_key_id": "a", "secret_access_key": "s", "endpoint": ")" +
                                     std::string(SimBucket::kEndpoint) + "\"}}";
    return containers_.emplace_back(Container::Setup{
        bucket_, random_, volume, storage_file, locks_.path(), writes_apart,
        [this](Container&, const std::string& row) { rows_.push_back(row); }, [](Container&) {}});
  }
  // Starts a container with an empty volume, and lets it run for a while.
  Container& launch(Nanos writes_apart) {
    Container& container = start(volumes_.emplace_back(), writes_apart);
    settle();
    return container;
  }
  Container& deploy(Nanos writes_apart) {
    Container& container = launch(writes_apart);
    EXPECT_TRUE(container.takes_writes());
    return container;
  }
  static void stop_cleanly(Container& container) {
    container.terminate();
    settle();
    EXPECT_EQ(container.exit_status(), 0);
  }

  // How often resumes() has returned true.
  int resumptions_of(const Container& container) { return starts_[container.id()] - 1; }
  // Only a start that finds the mark for a fresh start gets a new one.
  static std::uint64_t raft_id_of(const Container& container) {
    return replica::read_or_make_raft_id(container.volume().files, snapshot::DatabaseFiles("/data"))
        ->value();
  }
  // Container::lacks() waits, during which `rows_` may grow, so it gets a copy.
  [[nodiscard]] std::vector<std::string> acknowledged_rows() const { return rows_; }

  [[nodiscard]] const std::string& log() const { return log_; }

  // Of the storage file, beside the required ones, each with a comma after it.
  std::string keys_ = R"("timestamp": true, "history": "1s", "handover": true, )";

 private:
  static constexpr std::uint64_t kSeed = 1;

  static ssize_t on_log(void* cookie, const char* text, std::size_t size) {
    auto& test = *static_cast<ScenarioTest*>(cookie);
    const std::string_view line(text, size);
    const scheduler::Group container = scheduler::current_group();
    if (line.find("this node has cluster") != line.npos) test.starts_[container]++;
    test.log_.append(std::to_string(container)).append(" ").append(line);
    return static_cast<ssize_t>(size);
  }

  const TemporaryFolder locks_{"scenario"};
  Random random_{kSeed};
  SimBucket bucket_;
  std::deque<Volume> volumes_;
  std::deque<Container> containers_;
  std::vector<std::string> rows_;
  std::map<scheduler::Group, int> starts_;
  std::string log_;
};

}  // namespace rqlite::deployments
