#include <fmt/format.h>
#include <signal.h>
#include <sys/stat.h>

#include <algorithm>
#include <atomic>
#include <ctime>
#include <string>
#include <vector>

#include "common/base/file_system.h"
#include "common/base/text.h"
#include "common/base/thread.h"
#include "history_tool/node_commands.h"
#include "history_tool/options.h"
#include "history_tool/screen.h"
#include "history_tool/storage_commands.h"
#include "history_tool/version.h"
#include "storage/sqlite/files/entry_vfs.h"
#include "storage/sqlite/maintenance.h"

namespace rqlite::history_tool {
namespace {

Status run_command(const Options& options, history::Progress& progress, Screen& screen) {
  if (options.command == Options::Command::kHelp) {
    screen.print(without_line_end(usage()));
    return {};
  }
  if (options.command == Options::Command::kVersion) {
    screen.print(fmt::format("rqlite-history {} (commit {}), SQLite {}", kRelease, kCommit,
                             sqlite::library_source()));
    return {};
  }
  const Result<FileSystem::Kind> kind = posix_file_system().kind(options.source);
  if (!kind.ok()) return kind.error();
  if (*kind == FileSystem::Kind::kNothing) return invalid(options.source + " does not exist");
  if (*kind == FileSystem::Kind::kDirectory) return run_on_node(options, progress, screen);
  return run_on_storage(options, progress, screen);
}

// They cancel the job, so that it deletes its files. Under nohup, SIGHUP stays ignored.
sigset_t block_stop_signals() {
  sigset_t signals;
  sigemptyset(&signals);
  for (const int number : {SIGINT, SIGTERM, SIGHUP}) {
    struct sigaction action{};
    sigaction(number, nullptr, &action);
    if (number != SIGHUP || action.sa_handler != SIG_IGN) sigaddset(&signals, number);
  }
  sigprocmask(SIG_BLOCK, &signals, nullptr);
  signal(SIGPIPE, SIG_IGN);
  return signals;
}

int run(const std::vector<std::string>& arguments) {
  Screen screen(system_clock());
  const Result<Options> options = parse_options(arguments);
  if (!options.ok()) {
    screen.say(options.error().text() + ". See rqlite-history -help");
    return 2;
  }
  umask(S_IRWXG | S_IRWXO);  // a restored database is as private as a node's
  const sigset_t signals = block_stop_signals();
  history::Progress progress;
  Status outcome;
  std::atomic<bool> has_ended{false};
  Thread job("history-tool", [&] {
    outcome = run_command(*options, progress, screen);
    has_ended = true;
  });
  int stopped_by = 0;
  while (!has_ended) {
    constexpr timespec kBetweenLooks{0, 50'000'000};
    stopped_by = std::max(stopped_by, sigtimedwait(&signals, nullptr, &kBetweenLooks));
    // Again and again, because each call only interrupts the job's current step.
    if (stopped_by > 0) progress.cancel();
    if (!has_ended) screen.show(progress.report());
  }
  job.join();
  if (!screen.finish() && outcome.ok())
    outcome = {Code::kFailed, "cannot write to standard output"};
  if (outcome.ok()) return 0;
  screen.say(stopped_by > 0 ? "interrupted" : outcome.text());
  return stopped_by > 0 ? 128 + stopped_by : 1;
}

}  // namespace
}  // namespace rqlite::history_tool

int main(int argc, char** argv) {
  return rqlite::history_tool::run({argv + std::min(argc, 1), argv + argc});
}
