#include "common/net/stop_switch.h"

#include <utility>

namespace rqlite::net {

void StopSwitch::connect(std::stop_source source) {
  {
    MutexLock lock(mutex_);
    source_ = std::move(source);
  }
  connect();
}

bool StopSwitch::turn_on() {
  State connected = State::kConnected;
  if (!state_.compare_exchange_strong(connected, State::kOn)) return connected == State::kOn;
  std::stop_source source(std::nostopstate);
  {
    MutexLock lock(mutex_);
    source = source_;
  }
  source.request_stop();  // it runs callbacks, so not under the lock
  return true;
}

void StopSwitch::set_step(std::string_view step) {
  MutexLock lock(mutex_);
  step_ = step;
}

std::string StopSwitch::step() const {
  MutexLock lock(mutex_);
  return step_;
}

}  // namespace rqlite::net
