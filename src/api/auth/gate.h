#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/auth/credentials.h"
#include "api/auth/hash_queue.h"
#include "api/auth/refused_logins.h"
#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "common/base/worker.h"

namespace rqlite::auth {

// Decides by the current credentials file whether a request is allowed. Without a file, all are.
//
// Threads: any; only close() and the destructor block. The gate hashes passwords on its own thread,
// one at a time, in the order of HashQueue.
class Gate {
 public:
  // Null: there is no credentials file, and there never will be one.
  explicit Gate(std::shared_ptr<const Credentials> credentials);
  ~Gate();
  Gate(const Gate&) = delete;
  Gate& operator=(const Gate&) = delete;

  [[nodiscard]] bool asks_for_credentials() const { return has_file_; }

  // Puts another file into effect, also for requests that still wait for their hash. Precondition:
  // asks_for_credentials().
  void replace(std::shared_ptr<const Credentials> credentials) EXCLUDES(mutex_);

  // Whether a denial refuses the request, and is logged, or only limits what it can do.
  enum class Need { kRequired, kOptional };

  // Takes microseconds. `client` is the address that the request came from.
  [[nodiscard]] Credentials::Verdict check(const std::string& client,
                                           const std::optional<Login>& login, Permissions needed,
                                           Need need = Need::kRequired) EXCLUDES(mutex_);

  // Decides what check() could not: calls `then` once, on the gate's thread, with whether the
  // request is allowed. `then` must not block. It is not called if the outcome is an error.
  enum class Queueing { kWaits, kTooManyWait, kClientHasTooMany };
  Queueing verify(const std::string& client, const Login& login, Permissions needed,
                  std::function<void(bool)> then, Need need = Need::kRequired) EXCLUDES(mutex_);

  // Returns what the log should say now about refused requests with a login.
  std::vector<std::string> take_refusals(TimePoint now) { return refused_.take(now); }

  // Drops all waiting requests without calling their `then`, and refuses new ones.
  void close() EXCLUDES(mutex_);

 private:
  // Hashes the password whose turn it is.
  void hash_next() EXCLUDES(mutex_);

  const bool has_file_;
  RefusedLogins refused_;

  mutable Mutex mutex_;
  std::shared_ptr<const Credentials> credentials_ GUARDED_BY(mutex_);
  HashQueue waiting_ GUARDED_BY(mutex_);
  // Null: there is no credentials file, or the gate is closed.
  std::unique_ptr<Worker> hasher_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::auth
