#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/auth/credentials.h"
#include "api/auth/hash_queue.h"
#include "api/auth/refused_logins.h"
#include "api/auth/token.h"
#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "common/base/worker.h"

namespace rqlite::auth {

// Decides by the current credentials file and token keys whether a request is allowed. Without
// either, all are.
//
// Threads: any; only close() and the destructor block. The gate hashes passwords on its own thread,
// one at a time, in the order of HashQueue.
class Gate {
 public:
  // Null: there is no such file, and there never will be one. Without keys, a token counts as no
  // login. With them, one that is not valid is refused. `clock` must outlive *this.
  Gate(std::shared_ptr<const Credentials> credentials, std::shared_ptr<const TokenVerifier> tokens,
       const Clock& clock);
  ~Gate();
  Gate(const Gate&) = delete;
  Gate& operator=(const Gate&) = delete;

  [[nodiscard]] bool asks_for_credentials() const { return has_file_; }

  // Puts another file into effect, also for requests that still wait for their hash. Precondition:
  // asks_for_credentials().
  void replace(std::shared_ptr<const Credentials> credentials) EXCLUDES(mutex_);
  void replace(std::shared_ptr<const TokenVerifier> tokens) EXCLUDES(mutex_);

  // Whether a denial refuses the request, and is logged, or only limits what it can do.
  enum class Need { kRequired, kOptional };

  // Takes microseconds, or a tenth of a millisecond for a new token. `client` is the address that
  // the request came from.
  [[nodiscard]] Decision check(const std::string& client, const std::optional<Login>& login,
                               Needs needs, Need need = Need::kRequired) EXCLUDES(mutex_);

  // Decides what check() could not: calls `then` once, on the gate's thread. `then` must not block.
  // It is called only if the attempt waits().
  HashQueue::Placement verify(const std::string& client, const Login& login, Needs needs,
                              std::function<void(Decision)> then, Need need = Need::kRequired)
      EXCLUDES(mutex_);

  // See Credentials.
  [[nodiscard]] Identity writer_named(std::string_view name) const EXCLUDES(mutex_) {
    const MutexLock lock(mutex_);
    return credentials_->writer_named(name);
  }
  [[nodiscard]] Nanos time_limit_of(std::string_view name) const EXCLUDES(mutex_) {
    const MutexLock lock(mutex_);
    return credentials_->time_limit_of(name);
  }

  // Returns what the log should say now about refused requests with a login.
  std::vector<std::string> take_refusals(TimePoint now) { return refused_.take(now); }

  // Drops all waiting requests without calling their `then`, and refuses new ones.
  void close() EXCLUDES(mutex_);

 private:
  // Hashes the password whose turn it is.
  void hash_next() EXCLUDES(mutex_);

  const bool has_file_;  // of either kind
  const Clock& clock_;
  RefusedLogins refused_;

  mutable Mutex mutex_;
  std::shared_ptr<const Credentials> credentials_ GUARDED_BY(mutex_);
  std::shared_ptr<const TokenVerifier> tokens_ GUARDED_BY(mutex_);
  HashQueue waiting_ GUARDED_BY(mutex_);
  // Null: there is no file, or the gate is closed.
  std::unique_ptr<Worker> hasher_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::auth
