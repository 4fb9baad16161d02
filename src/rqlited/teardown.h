#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <utility>
#include <vector>

namespace rqlite::rqlited {

// The steps that end a node's threads. Each step of the start adds those for what it has started,
// so a start that fails halfway ends in the same order as a node that has run.
//
// The reverse order of the start alone would not do: the ports open before the store, but must also
// close before it. So each step has a phase, and the order is reversed only within a phase.
//
// A step destroys nothing that another thread may use. Not thread-safe.
class Teardown {
 public:
  enum class Phase : std::uint8_t {
    kClients,   // no request of a client arrives any more
    kServices,  // nothing begins to use the store any more
    kStore,
    kThreads,  // those that may have waited for the store
    kHttp,     // the HTTP threads, for which the other threads may wait
  };

  void add(Phase phase, std::function<void()> step) { steps_[phase].push_back(std::move(step)); }

  // Runs each step once, however often it is called.
  void run() {
    for (auto& [phase, steps] : std::exchange(steps_, {})) {
      for (; !steps.empty(); steps.pop_back()) steps.back()();
    }
  }

 private:
  std::map<Phase, std::vector<std::function<void()>>> steps_;
};

}  // namespace rqlite::rqlited
