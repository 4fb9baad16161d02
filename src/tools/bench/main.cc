#include <atomic>
#include <csignal>
#include <cstdio>
#include <limits>
#include <optional>
#include <string>
#include <vector>

#include "tools/bench/load.h"
#include "tools/bench/options.h"
#include "tools/bench/report.h"
#include "tools/bench/request.h"

namespace rqlite::bench {
namespace {

std::atomic<bool> interrupted = false;

void say(const std::string& text) { std::fputs(text.c_str(), stdout); }

int fail(const Options& options, const std::string& doing, const Status& why) {
  say(failure(options, why.with_context("failed to " + doing).text()));
  return 1;
}

Load main_load(const Options& options) {
  Load load;
  load.address = options.address;
  load.target = options.path;
  if (options.is_queued) {
    load.target = with_parameter(options.path, "queue");
  } else if (options.is_transaction) {
    load.target = with_parameter(options.path, "transaction");
  }
  load.body = list_of(options.statement, options.copies);
  load.is_queued = options.is_queued;
  load.requests = options.requests;
  if (options.duration > Nanos::zero()) {
    load.requests = std::numeric_limits<std::int64_t>::max();
    load.duration = options.duration;
  }
  load.connections = options.connections;
  load.threads = options.threads;
  return load;
}

int run(const std::vector<std::string>& arguments) {
  const CommandLine line = parse_command_line(arguments);
  std::fputs(line.output.c_str(), stderr);
  if (!line.run) return line.exit_code;
  const Options& options = line.options;
  for (const int number : {SIGINT, SIGTERM}) std::signal(number, [](int) { interrupted = true; });
  std::setvbuf(stdout, nullptr, _IOLBF, BUFSIZ);  // shows progress at once, also in a pipe

  if (!options.oneshot.empty()) {
    const Load once{options.address, "/db/execute", list_of(options.oneshot, 1)};
    const Result<Measurement> done = run_load(once, interrupted, {});
    if (!done.ok()) return fail(options, "execute oneshot", done.error());
  }

  say(opening(options));
  Progress progress;
  if (const std::int64_t interval = options.progress_interval; interval > 0) {
    progress = [interval](std::int64_t completed, Nanos latest) {
      if (completed % interval == 0) say(progress_line(completed, latest));
    };
  }
  const Result<Measurement> measured = run_load(main_load(options), interrupted, progress);
  if (!measured.ok()) return fail(options, "run test", measured.error());

  std::optional<Nanos> drain;
  if (options.is_queued) {
    // An empty list is executed after all writes that were queued before.
    const std::string target = with_parameter(with_parameter(options.path, "queue"), "wait");
    const Load last{options.address, target, "[]", true};
    const Result<Measurement> done = run_load(last, interrupted, {});
    if (!done.ok()) return fail(options, "run test", done.error());
    if (done->latencies.count() > 0) drain = done->duration;  // else it was interrupted
  }
  say(closing(options, *measured, drain));
  return 0;
}

}  // namespace
}  // namespace rqlite::bench

int main(int argc, char** argv) {
  return rqlite::bench::run(std::vector<std::string>(argv + 1, argv + argc));
}
