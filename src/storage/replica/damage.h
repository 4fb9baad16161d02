#pragma once

#include <atomic>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "common/base/mutex.h"

namespace rqlite::replica {

// The damage that other members found in this node's database, until a new database replaces it.
// Thread-safe.
class Damage {
 public:
  // `tables` differ from those of the other members. `replaced`: how many times this node's
  // database has been replaced since the start.
  void found(std::vector<std::string> tables, std::uint64_t replaced) EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    tables_ = std::move(tables);
    replaced_before_ = replaced;
    found_++;
    is_known_ = true;
  }
  // Whether the damaged database has been replaced since; returns true once.
  bool is_over(std::uint64_t replaced) EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    if (!is_known_ || replaced == replaced_before_) return false;
    tables_.clear();
    repaired_++;
    is_suspect_ = false;
    is_known_ = false;
    return true;
  }
  // These do not lock. A suspect database is one that another program may have changed.
  [[nodiscard]] bool is_known() const { return is_known_; }
  [[nodiscard]] bool is_suspect() const { return is_suspect_; }
  void set_suspect(bool is_suspect) { is_suspect_ = is_suspect; }

  struct Report {
    std::vector<std::string> tables;  // empty: no known damage
    std::uint64_t found = 0;
    std::uint64_t repaired = 0;
  };
  [[nodiscard]] Report report() EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    return {tables_, found_, repaired_};
  }

 private:
  std::atomic<bool> is_known_{false};
  std::atomic<bool> is_suspect_{false};
  Mutex mutex_;
  std::vector<std::string> tables_ GUARDED_BY(mutex_);
  std::uint64_t replaced_before_ GUARDED_BY(mutex_) = 0;
  std::uint64_t found_ GUARDED_BY(mutex_) = 0;
  std::uint64_t repaired_ GUARDED_BY(mutex_) = 0;
};

}  // namespace rqlite::replica
