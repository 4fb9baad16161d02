#include "net/direct_answer.h"

#include <utility>

namespace rqlite::net {

bool DirectAnswer::allow() {
  if (asked_->fetch_add(1) > 0) return false;
  MutexLock lock(mutex_);
  state_ = State::kAllowed;
  return true;
}

bool DirectAnswer::withdraw() {
  MutexLock lock(mutex_);
  if (state_ == State::kAllowed) *asked_ = 0;
  return std::exchange(state_, State::kForbidden) == State::kSent;
}

bool DirectAnswer::is_allowed() {
  MutexLock lock(mutex_);
  return state_ == State::kAllowed && *asked_ == 1;
}

std::optional<std::size_t> DirectAnswer::send(Socket& socket, std::string_view response) {
  MutexLock lock(mutex_);
  if (state_ != State::kAllowed) return std::nullopt;
  const Socket::Attempt attempt = socket.try_write({&response, 1});
  state_ = attempt.bytes == response.size() ? State::kSent : State::kForbidden;
  *asked_ = 0;
  return attempt.bytes;
}

}  // namespace rqlite::net
