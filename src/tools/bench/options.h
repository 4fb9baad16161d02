#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "common/base/clock.h"

namespace rqlite::bench {

// The values of the flags, and the statement.
struct Options {
  std::string address = "localhost:4001";
  std::string path = "/db/execute";  // may have a query
  std::string transport = "http";    // anything else has no effect
  std::string oneshot;               // a statement to execute first; empty: none
  std::string statement;
  std::int64_t copies = 1;  // of the statement in each request
  bool is_queued = false;
  bool is_transaction = false;  // without effect if is_queued

  std::int64_t requests = 100;
  Nanos duration{0};  // if not 0, it counts instead of `requests`
  std::int64_t connections = 1;
  std::int64_t threads = 1;

  std::int64_t progress_interval = 0;  // in requests; 0: no progress is shown
  bool shows_latencies = false;
  bool json = false;
};

// What to do with a command line: print `output` to standard error, then run or exit.
struct CommandLine {
  bool run = false;
  Options options;
  std::string output;
  int exit_code = 0;
};

// Parses main()'s arguments without the program's name. Defines all flags, messages and exit codes.
CommandLine parse_command_line(const std::vector<std::string>& arguments);

}  // namespace rqlite::bench
