#include "api/auth/gate.h"

#include <utility>

namespace rqlite::auth {

Gate::Gate(std::shared_ptr<const Credentials> credentials)
    : has_file_(credentials != nullptr), credentials_(std::move(credentials)) {
  if (has_file_) hasher_ = std::make_unique<Worker>("http-hasher");
}

Gate::~Gate() { close(); }

void Gate::replace(std::shared_ptr<const Credentials> credentials) {
  const MutexLock lock(mutex_);
  credentials_.swap(credentials);
}

Credentials::Verdict Gate::check(const std::string& client, const std::optional<Login>& login,
                                 Permissions needed, Need need) {
  if (!has_file_) return Credentials::Verdict::kAllowed;
  std::shared_ptr<const Credentials> credentials;
  {
    const MutexLock lock(mutex_);
    credentials = credentials_;
  }
  const Credentials::Verdict verdict = credentials->check(login, needed);
  if (verdict == Credentials::Verdict::kDenied && login && need == Need::kRequired) {
    refused_.add(login->user, client);
  }
  return verdict;
}

Gate::Queueing Gate::verify(const std::string& client, const Login& login, Permissions needed,
                            std::function<void(bool)> then, Need need) {
  auto check = [this, client, login, needed, need, then = std::move(then)] {
    std::shared_ptr<const Credentials> credentials;
    {
      const MutexLock lock(mutex_);
      credentials = credentials_;
    }
    const bool allowed = credentials->verify(login, needed);
    if (!allowed && need == Need::kRequired) refused_.add(login.user, client);
    then(allowed);
  };
  const MutexLock lock(mutex_);
  if (!hasher_) return Queueing::kTooManyWait;
  switch (waiting_.push({client, login.user, login.password}, std::move(check))) {
    case HashQueue::Placement::kNew:
      hasher_->post([this] { hash_next(); });
      return Queueing::kWaits;
    case HashQueue::Placement::kJoined:
      return Queueing::kWaits;
    case HashQueue::Placement::kFull:
      return Queueing::kTooManyWait;
    case HashQueue::Placement::kClientHasTooMany:
      return Queueing::kClientHasTooMany;
  }
  return Queueing::kTooManyWait;
}

void Gate::hash_next() {
  std::vector<std::function<void()>> checks;
  {
    const MutexLock lock(mutex_);
    if (hasher_) checks = waiting_.next();
  }
  // The first one hashes, and the others find the result.
  for (const std::function<void()>& check : checks) check();
}

void Gate::close() {
  std::unique_ptr<Worker> hasher;
  std::vector<std::vector<std::function<void()>>> dropped;
  {
    const MutexLock lock(mutex_);
    hasher.swap(hasher_);
    do {
      dropped.push_back(waiting_.next());
    } while (!dropped.back().empty());
  }
  // The destructor of `hasher` runs the waiting jobs, which find the gate closed.
}

}  // namespace rqlite::auth
