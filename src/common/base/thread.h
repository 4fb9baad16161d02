#pragma once

#include <functional>
#include <optional>
#include <string>
#include <thread>

namespace rqlite {

// A named thread, joined by the destructor: `body` must end when its owner tells it to. Declare it
// last in its owner, so that it starts after everything it uses.
class Thread {
 public:
  Thread() = default;

  // Debuggers and `top -H` show `name`, which has at most 15 bytes.
  Thread(std::string name, std::function<void()> body);
  // The same, but returns nullopt if the system cannot start another thread.
  static std::optional<Thread> try_start(std::string name, std::function<void()> body);
  ~Thread();
  Thread(Thread&&) noexcept = default;
  // Precondition: this thread was joined or never started.
  Thread& operator=(Thread&&) noexcept = default;

  // Blocks until the body has ended. Does nothing if it was joined before or never started.
  void join();
  // Lets the thread run on without its owner: for blocking calls that cannot be cancelled. The body
  // must own everything it uses.
  void detach();

 private:
  std::thread thread_;
};

// Lets other threads run first when all processors are busy. For long work that is not urgent.
void lower_priority_of_this_thread();

}  // namespace rqlite
