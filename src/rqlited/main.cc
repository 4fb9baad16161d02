#include <fmt/ranges.h>
#include <malloc.h>
#include <signal.h>
#include <unistd.h>

#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <functional>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "common/base/clock.h"
#include "common/base/file_system.h"
#include "common/base/fold.h"
#include "common/base/log.h"
#include "common/base/log_queue.h"
#include "common/base/memory_limit.h"
#include "common/base/secrets.h"
#include "common/base/text.h"
#include "rqlited/check_command.h"
#include "rqlited/exported_metrics.h"
#include "rqlited/flags/help.h"
#include "rqlited/flags/options.h"
#include "rqlited/flags/settings.h"
#include "rqlited/node.h"
#include "rqlited/process_status.h"
#include "rqlited/start/announcements.h"
#include "rqlited/start/other_release.h"
#include "rqlited/start/readiness_wait.h"
#include "rqlited/token_command.h"
#include "rqlited/version.h"
#include "storage/sqlite/maintenance.h"

namespace rqlite::rqlited {
namespace {

constexpr const char* kBanner = R"(
            _ _ _
  _ __ __ _| (_) |_ ___   _     _
 | '__/ _` | | | __/ _ \_| |_ _| |_
 | | | (_| | | | ||  __/_   _|_   _|
 |_|  \__, |_|_|\__\___| |_|   |_|
         |_|
)";

// Blocks SIGINT and SIGTERM from the start: they stay pending until main() waits for them.
sigset_t block_stop_signals() {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGINT);
  sigaddset(&signals, SIGTERM);
  sigprocmask(SIG_BLOCK, &signals, nullptr);
  // Writing to a closed connection must not end the process.
  signal(SIGPIPE, SIG_IGN);
  return signals;
}

int wait_for(const sigset_t& signals) {
  int number = 0;
  while (sigwait(&signals, &number) != 0) {
  }
  return number;
}

void say_received(int number) {
  log("rqlited", "received signal \"{}\"", number == SIGINT ? "interrupt" : "terminated");
}

// SIGHUP reloads the files for authentication and jobs. Without any, it ends the process, as by
// default, except under a service manager: `systemctl reload` must not stop a node.
sigset_t block_hangup_too(sigset_t signals, const Options& options) {
  const bool has_files = options.has_auth() || !options.jobs.empty();
  if (!has_files && std::getenv("NOTIFY_SOCKET") == nullptr) return signals;
  sigaddset(&signals, SIGHUP);
  sigprocmask(SIG_BLOCK, &signals, nullptr);
  signal(SIGHUP, SIG_DFL);  // an ignored signal, as under nohup, is never pending
  return signals;
}

// Tells the service manager when the node is ready. Checks the credentials file every second, and
// at once on SIGHUP. Returns false if the node has to start again: to join its old cluster, after
// a failed deployment, or with another release.
bool serve_until_stop(Node& node, const sigset_t& signals,
                      const std::function<bool()>& stop_is_wanted) {
  constexpr timespec kBetweenLooks{1, 0};
  constexpr timespec kOften{0, 10'000'000};
  const bool awaits_new_level = has_later_release();  // writes pause until that release runs
  const Clock& clock = system_clock();
  std::optional<ReadinessWait> starting(clock.now());
  TimePoint looked_at = clock.now();
  while (!node.other_release()) {
    if (starting && starting->is_over(node.readiness(), clock.now())) {
      notify_service_manager("READY=1");
      starting.reset();
    }
    const int number =
        sigtimedwait(&signals, nullptr, starting || awaits_new_level ? &kOften : &kBetweenLooks);
    if (number == SIGINT || number == SIGTERM) {
      say_received(number);
      return true;
    }
    const bool is_early = clock.now() - looked_at < std::chrono::seconds(kBetweenLooks.tv_sec);
    if (is_early && number != SIGHUP) continue;
    looked_at = clock.now();
    node.look_at_users_file(number == SIGHUP);
    if (number == SIGHUP) node.reload_jobs();
    node.step_down_without_storage();
    if (node.has_old_cluster(stop_is_wanted) || node.resumes_after_handover()) break;
  }
  return false;
}

// Returns only on failure. A pending SIGTERM stays pending, and then stops the other release.
int yield_to(OtherRelease release, Node& node) {
  node.stop_for_other_release();
  log("rqlited", "this node cannot continue, so it exits: {}", start(release).text());
  return 1;
}

// A stop takes a bounded time, so the first signal is enough. Later ones are only logged.
void hear_further(const sigset_t& signals) {
  std::thread([signals] {
    while (true) say_received(wait_for(signals));
  }).detach();
}

void say_hello(const std::vector<std::string>& arguments, const CommandLine& line) {
  std::fputs(kBanner, stdout);
  std::fflush(stdout);
  log("rqlited",
      "rqlited starting, version {}, SQLite {}, commit {}, compiler (toolchain) {}, "
      "compiler (command) {}",
      kVersion, sqlite::library_version(), kCommit, compiler(), compiler());
  log("rqlited", "c++23, target architecture is {}, operating system target is linux",
      architecture());
  log("rqlited", "this is rqlite++ {}", kRelease);
  log("rqlited", "launch command: {}",
      without_url_paths(fmt::to_string(fmt::join(arguments, " "))));
  for (const std::string& text : line.settings) {
    log("rqlited", "setting {}", without_url_paths(text));
  }
  for (const std::string& text : line.notices) log("rqlited", "{}", text);
  for (const std::string& text : line.options.warnings()) warn("rqlited", "{}", text);
}

// Mistakes in settings come as one line each.
void say_failed(const Status& status) {
  for (const std::string_view line : split_trimmed(status.text(), '\n')) log("rqlited", "{}", line);
}

void tune_allocator() {
  // Large buffers, such as log segments read at start, go back to the system when they are freed.
  // By default, glibc would keep later ones of the same size.
  mallopt(M_MMAP_THRESHOLD, 1 << 20);
  // The heap grows in larger steps and is kept. By default, each batch of writes allocates anew.
  mallopt(M_TOP_PAD, 1 << 20);
  mallopt(M_TRIM_THRESHOLD, 4 << 20);
  // A ulimit goes on counting what the heap of each thread has once had.
  if (memory_limit_counts_untouched() && memory_limit() <= 1 << 30) mallopt(M_ARENA_MAX, 1);
}

int run(const std::vector<std::string>& arguments) {
  if (const std::vector given(arguments.begin() + (arguments.empty() ? 0 : 1), arguments.end());
      is_token_command(given)) {
    return run_token_command(given, SystemClock());
  }
  tune_allocator();
  const sigset_t signals = block_stop_signals();
  if (arguments.size() < 2) {
    log("rqlited", "failed to parse command-line flags: missing required argument: DataPath");
    std::fputs(short_help().c_str(), stderr);
    return 1;
  }
  const CommandLine line = parse_command_line({arguments.begin() + 1, arguments.end()},
                                              version_text(), own_environment());
  if (line.is_check) return run_check_command(line, system_clock());
  if (!line.run) {
    const bool is_shown = isatty(STDERR_FILENO) == 1;
    std::fputs((is_shown ? fold_indented_lines(line.output) : line.output).c_str(), stderr);
    return line.exit_code;
  }
  const sigset_t all_signals = block_hangup_too(signals, line.options);
  log_through_queue();
  say_hello(arguments, line);
  if (const Status usable = check_otlp_settings(line.options, system_clock()); !usable.ok()) {
    say_failed(usable);
    return 1;
  }
  keep_private(line.options.data_directory);
  std::optional<Node> node(line.options);
  const auto stop_is_wanted = [] {
    sigset_t pending;
    sigpending(&pending);
    return sigismember(&pending, SIGINT) == 1 || sigismember(&pending, SIGTERM) == 1;
  };
  while (true) {
    Status status = node->start(stop_is_wanted);
    if (node->was_removed()) {
      log("rqlited", "this node was removed from its cluster, and rejoins it as a new member");
      node->stop(false);
      node.emplace(line.options);
      status = node->start(stop_is_wanted);
    }
    if (const auto other = node->other_release()) return yield_to(*other, *node);
    if (!status.ok()) {
      const bool was_told = stop_is_wanted();
      if (was_told) say_received(wait_for(signals));
      hear_further(signals);
      // The node may have served clients for long, as a member does while it looks for others.
      node->stop(was_told);
      say_failed(status);
      return 1;
    }
    if (serve_until_stop(*node, all_signals, stop_is_wanted)) break;
    if (const auto other = node->other_release()) return yield_to(*other, *node);
    node->stop(false);
    node.emplace(line.options);
  }
  notify_service_manager("STOPPING=1");
  hear_further(signals);
  const bool is_complete = node->stop(true);
  // Scripts may take this line for a removal.
  if (!node->has_failed_to_leave()) log("rqlited", "rqlite server stopped");
  return is_complete ? 0 : 1;
}

}  // namespace
}  // namespace rqlite::rqlited

int main(int argc, char** argv) {
  return rqlite::rqlited::run(std::vector<std::string>(argv, argv + argc));
}
