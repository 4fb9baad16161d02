#include "tools/bench/options.h"

#include <utility>

#include "common/base/flags.h"

namespace rqlite::bench {
namespace {

constexpr const char* kAbout =
    "\nrqbench sends a statement to a node repeatedly, and measures how fast the node "
    "responds.\n\nUsage: rqbench [arguments] <SQL statement>\n";

// Four times the largest request that a node accepts by default.
constexpr std::int64_t kBodyBytesMax = 1 << 30;
constexpr std::int64_t kConnectionsMax = 10'000;
constexpr std::int64_t kThreadsMax = 256;

void declare(Flags& flags, Options& to) {
  flags.add("a", &to.address, "Node address");
  flags.add("b", &to.copies, "Copies of the statement in each request");
  flags.add("c", &to.connections, "Number of concurrent connections");
  flags.add("d", &to.duration, "Send requests for this long, instead of -n requests");
  flags.add("json", &to.json, "Print the results as JSON");
  flags.add("latency", &to.shows_latencies, "Print latency percentiles, as -c and -d also do");
  flags.add("m", &to.progress_interval, "Print progress every m requests. 0 means never");
  flags.add("n", &to.requests, "Number of requests");
  flags.add("o", &to.oneshot, "Statement to execute once, before the requests");
  flags.add("p", &to.path, "Endpoint to send the requests to");
  flags.add("q", &to.is_queued, "Use queued writes");
  flags.add("t", &to.transport, "Transport to use. Only http is supported");
  flags.add("threads", &to.threads, "Threads that share the connections");
  flags.add("x", &to.is_transaction, "Execute each request as a transaction. Not with -q");
}

// Returns the error; empty: all values make sense.
std::string validate(const Flags& flags, const Options& options) {
  const auto size = static_cast<std::int64_t>(options.statement.size()) + 3;  // quotes and comma
  if (options.copies < 1) return "-b must be greater than 0";
  if (options.copies > kBodyBytesMax / size) return "-b makes requests of more than 1 GiB";
  if (options.connections < 1) return "-c must be greater than 0";
  if (options.connections > kConnectionsMax) {
    return "-c must not be greater than " + std::to_string(kConnectionsMax);
  }
  if (flags.was_given("d") && options.duration <= Nanos::zero()) return "-d must be greater than 0";
  if (flags.was_given("d") && flags.was_given("n")) return "either -n or -d can be set, not both";
  if (options.progress_interval < 0) return "-m must not be negative";
  if (options.progress_interval > 0 && options.json) return "-m cannot be used with -json";
  if (options.requests < 0) return "-n must not be negative";
  if (!options.path.starts_with('/')) return "-p must begin with a slash";
  if (options.threads < 1) return "-threads must be greater than 0";
  if (options.threads > kThreadsMax) {
    return "-threads must not be greater than " + std::to_string(kThreadsMax);
  }
  if (options.threads > options.connections) return "-threads must not be greater than -c";
  return {};
}

CommandLine exit_with(int code, std::string output) { return {false, {}, std::move(output), code}; }

}  // namespace

CommandLine parse_command_line(const std::vector<std::string>& arguments) {
  CommandLine line;
  Options& options = line.options;
  Flags flags;
  declare(flags, options);
  const std::string usage = kAbout + flags.usage();
  const Flags::Parsed parsed = flags.parse(arguments);
  if (parsed.outcome == Flags::Outcome::kHelp) return exit_with(0, usage);
  if (!parsed.error.empty()) return exit_with(2, parsed.error + "\n" + usage);
  if (parsed.rest.empty()) return exit_with(1, usage);
  options.statement = parsed.rest[0];
  if (const std::string wrong = validate(flags, options); !wrong.empty()) {
    return exit_with(1, "fatal: " + wrong + "\n");
  }
  options.shows_latencies |= flags.was_given("c") || flags.was_given("d");
  if (options.transport != "http") {
    line.output = "not a valid transport: " + options.transport + "\n";
  }
  line.run = true;
  return line;
}

}  // namespace rqlite::bench
