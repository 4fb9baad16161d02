#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "api/otlp/metrics.h"
#include "api/otlp/protocol.h"
#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "common/base/pause.h"
#include "common/base/status.h"
#include "common/base/thread.h"
#include "common/curl/client.h"

namespace rqlite::otlp {

// Sends a node's metrics to a collector at each interval, and once more at the end. The first
// export is one interval after the start.
//
// Threads: its own, "otlp", which waits for the collector, so that nothing else does. Only one
// other may use this object.
// Failure: an export that fails is not repeated, because the next one has the same counters. The
// log has the first failure, and the first success after it.
class Exporter {
 public:
  struct Options {
    std::string endpoint;  // the collector's "host:port"; ":port": this machine
    std::chrono::nanoseconds interval{0};
    bool uses_tls = true;
    curl::Client::Options tls = {};  // the certificates, and whether to verify the collector
    Sender sender;
    curl::Headers headers = {};  // for each export, such as the key of a hosted collector
    std::chrono::nanoseconds last_timeout = std::chrono::seconds(5);  // of the last export
  };
  // Returns the current counters.
  using Source = std::function<CounterMaps()>;

  // `clock` must outlive *this, and `source` must work until stop().
  Exporter(Options options, Source source, const Clock& clock);
  ~Exporter() { end_thread(); }
  Exporter(const Exporter&) = delete;
  Exporter& operator=(const Exporter&) = delete;

  // Interrupts the current export, and reads the counters for the last time.
  void stop();
  // Sends what stop() has read.
  void send_last();

  struct Report {
    std::uint64_t exports = 0;  // that the collector has accepted
    std::uint64_t errors = 0;
    std::optional<WallTime> last_success;
    std::string last_error;  // it stays after a success
    WallTime last_error_at;
  };
  // Any thread may call this.
  [[nodiscard]] Report report() const EXCLUDES(mutex_);

 private:
  void run();
  void end_thread();
  Status send(curl::Client& client, const CounterMaps& maps, std::chrono::nanoseconds timeout);
  // Counts the outcome of an export, and logs it if it differs from that of the previous one.
  void note(const Status& outcome) EXCLUDES(mutex_);

  const Options options_;
  const Source source_;
  const Clock& clock_;
  CounterMaps last_;
  bool is_failing_ = false;  // the thread's, and after its end that of send_last()
  mutable Mutex mutex_;
  Report report_ GUARDED_BY(mutex_);
  curl::Client client_;
  Pause pause_;
  Thread thread_;
};

}  // namespace rqlite::otlp
