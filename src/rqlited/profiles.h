#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "common/base/clock.h"
#include "common/base/file_system.h"
#include "common/base/result.h"

namespace rqlite::rqlited {

// The scheduler's figures for a thread.
struct ThreadTime {
  std::string name;
  std::uint64_t id = 0;
  Nanos ran{0};
  Nanos waited{0};  // ready to run, but without a processor
};

// A readable table: a line for each of `threads`, the busiest first, one for threads that have
// ended, and one for the total. `process` is the processor time of all threads, ended ones
// included.
std::string cpu_table(std::vector<ThreadTime> threads, Nanos process, Nanos elapsed);

// The same table for this process.
std::string cpu_table_of_this_process(Nanos elapsed);

// Files with figures about the process. They are created at the start, so that a wrong path is
// noticed early, and written at a clean stop.
class Profiles {
 public:
  struct Paths {
    std::string cpu;     // processor time by thread
    std::string memory;  // glibc's allocator statistics, as XML
    std::string trace;   // all metrics
  };  // empty: no file

  explicit Profiles(const Clock& clock) : clock_(clock) {}  // must outlive it

  // Creates the requested files. The error is the text for the user.
  Status create(FileSystem& files, const Paths& paths);

  // Writes the files. Call this while the threads still run. `metrics` returns the text of
  // `/metrics`. Logs failures.
  void write(const std::function<Bytes()>& metrics);

 private:
  const Clock& clock_;
  TimePoint started_;
  std::unique_ptr<File> cpu_;
  std::unique_ptr<File> memory_;
  std::unique_ptr<File> trace_;
};

}  // namespace rqlite::rqlited
