#pragma once

#include <sys/types.h>

#include <functional>
#include <string>
#include <vector>

namespace rqlite::discovery {

// A system program that runs during a test, and ends with this object. Its output is discarded.
class Daemon {
 public:
  // The path of the first of these files that is executable; empty: none.
  static std::string find(const std::vector<std::string>& paths);

  explicit Daemon(std::vector<std::string> command);
  ~Daemon();
  Daemon(const Daemon&) = delete;
  Daemon& operator=(const Daemon&) = delete;

  // Polls until `ready` holds, because such programs do not report when they are ready. False: not
  // within half a minute, or the program has ended.
  [[nodiscard]] bool await(const std::function<bool()>& ready) const;

 private:
  pid_t process_;
};

// An unused port of 127.0.0.1.
int free_port();

}  // namespace rqlite::discovery
