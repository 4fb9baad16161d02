#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "common/base/result.h"
#include "common/base/status.h"

namespace rqlite::discovery {

// How nodes find each other.
enum class DiscoMode { kConsul, kEtcd, kDns, kDnsSrv };

// "consul-kv", "etcd-kv", "dns" or "dns-srv"; nullopt for any other text.
std::optional<DiscoMode> disco_mode_of(std::string_view text);
std::string_view text_of(DiscoMode mode);

// Whether a key in a store names the leader. Otherwise nodes are found by DNS.
constexpr bool has_key(DiscoMode mode) {
  return mode == DiscoMode::kConsul || mode == DiscoMode::kEtcd;
}

// The data about discovery in /status.
struct DiscoReport {
  DiscoMode mode = DiscoMode::kDns;
  std::string name;                      // of dns and dns-srv
  std::uint16_t port = 0;                // of dns
  std::string service;                   // of dns-srv
  std::string dns_name;                  // of dns-srv
  Nanos register_interval{0};            // key-value stores: shortest time between reads of the key
  Nanos report_interval{0};              // key-value stores: how often a leader writes the key
  std::string last_error;                // empty: the last attempt succeeded
  std::optional<WallTime> last_contact;  // time of the last success
  std::vector<std::string> last_addresses;  // of dns and dns-srv: the last result
};

// Keeps a report up to date. Thread-safe.
class DiscoFigures {
 public:
  DiscoFigures(DiscoReport fixed, const Clock& clock) : clock_(clock), report_(std::move(fixed)) {}

  // Records the outcome of an attempt to reach the name server or the store.
  void count(const Status& outcome) EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    report_.last_error = outcome.text();
    if (outcome.ok()) report_.last_contact = clock_.wall_now();
  }
  void found(std::vector<std::string> addresses) EXCLUDES(mutex_) {
    count(Status());
    MutexLock lock(mutex_);
    report_.last_addresses = std::move(addresses);
  }

  [[nodiscard]] DiscoReport report() const EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    return report_;
  }

 private:
  const Clock& clock_;  // must outlive this object
  mutable Mutex mutex_;
  DiscoReport report_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::discovery
