#include <fmt/format.h>
#include <gtest/gtest.h>
#include <stdio.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <cstdlib>
#include <map>
#include <string>
#include <string_view>

#include "common/base/text.h"
#include "deployments/deployment.h"
#include "deployments/scheduler.h"
#include "fakes/seeds.h"
#include "fakes/temporary_folder.h"
#include "storage/sqlite/alarm_thread.h"

namespace rqlite::deployments {
namespace {

// Gets each line of the log, and writes it to stderr with the time and the container.
ssize_t take_line(void* deployment, const char* text, std::size_t size) {
  const std::string_view line(text, size);
  static_cast<Deployment*>(deployment)->on_log(line);
  const std::string shown =
      fmt::format("{:8.3f} {:2} {}", std::chrono::duration<double>(scheduler::elapsed()).count(),
                  scheduler::current_group(), line);
  (void)!::write(STDERR_FILENO, shown.data(), shown.size());
  return static_cast<ssize_t>(size);
}

[[noreturn]] void live_through(std::uint64_t seed, const std::string& locks) {
  constexpr rlimit kCpuSeconds{60, 60};
  ::setrlimit(RLIMIT_CPU, &kCpuSeconds);
  scheduler::begin(seed);
  sqlite::AlarmThread::instance();  // all containers share it, so it must not crash with the first
  Deployment deployment(seed, locks);
  stderr = ::fopencookie(&deployment, "w", {nullptr, take_line, nullptr, nullptr});
  ::setlinebuf(stderr);
  deployment.run();
  std::_Exit(0);
}

struct History {
  bool holds;
  std::string log;
};

// In a child process, because the threads of crashed containers never end.
History history_of(std::uint64_t seed) {
  const TemporaryFolder locks("deployments");
  std::array<int, 2> ends{};
  CHECK(::pipe(ends.data()) == 0);
  const pid_t child = ::fork();
  if (child == 0) {
    ::dup2(ends[1], STDERR_FILENO);
    live_through(seed, locks.path());
  }
  ::close(ends[1]);
  ::alarm(0);  // this process only waits, which would count as a hang
  std::string log;
  std::array<char, 4096> piece{};
  for (ssize_t size = 0; (size = ::read(ends[0], piece.data(), piece.size())) > 0;)
    log.append(piece.data(), static_cast<std::size_t>(size));
  ::close(ends[0]);
  int status = -1;
  ::waitpid(child, &status, 0);
  return {status == 0, log};
}

// What the histories have reached, in the form that scripts/soak adds up.
void count_events(std::string_view log, std::map<std::string, int>& counts) {
  static const std::map<std::string, std::string> texts{
      {"acknowledged writes", "stored (row"},
      {"handovers", "handed over:"},
      {"missed handovers", "handed over too late"},
      {"resumptions with data", "takes writes again"},
      {"resumptions by a restore", "restores its backup"},
      {"side backups", "is in the side backup"},
      {"restores of a fork", "two clusters have written"},
      {"steps of the runbook", "follow the runbook"}};
  counts["histories"]++;
  while (!log.empty()) {
    const std::string_view line = take_until(log, '\n');
    for (const auto& [name, text] : texts) counts[name] += line.find(text) != line.npos ? 1 : 0;
  }
}

TEST(Deployments, OneContainerTakesWritesAndNoneIsLostSilently) {
  std::map<std::string, int> counts;
  for (const std::uint64_t seed : seeds(600)) {
    const History history = history_of(seed);
    ASSERT_TRUE(history.holds) << history.log << "seed " << seed;
    count_events(history.log, counts);
  }
  for (const auto& [name, count] : counts) {
    fmt::print("{}: {}\n", name, count);
    // The rarest occur in about one history of 20.
    if (counts["histories"] >= 300) {
      EXPECT_GT(count, 0) << name;
    }
  }
}

TEST(Deployments, SeedRepeatsItsHistory) { EXPECT_EQ(history_of(1).log, history_of(1).log); }

}  // namespace
}  // namespace rqlite::deployments
