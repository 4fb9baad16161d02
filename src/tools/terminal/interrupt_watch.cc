#include "tools/terminal/interrupt_watch.h"

#include <signal.h>
#include <unistd.h>

#include <utility>

namespace rqlite::terminal {

InterruptWatch::InterruptWatch(std::function<void()> on_interrupt) {
  // Blocked in this thread and those that it starts, the signal waits for sigwait().
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGINT);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  thread_ = Thread("interrupts", [this, signals, on_interrupt = std::move(on_interrupt)] {
    while (true) {
      int number = 0;
      if (sigwait(&signals, &number) != 0) continue;
      if (is_stopping_) return;
      on_interrupt();
    }
  });
}

InterruptWatch::~InterruptWatch() {
  is_stopping_ = true;
  kill(getpid(), SIGINT);
  thread_.join();
}

}  // namespace rqlite::terminal
