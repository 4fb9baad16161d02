#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "common/base/clock.h"
#include "common/base/pause.h"
#include "common/base/random.h"
#include "common/curl/client.h"

namespace rqlite::deployments {

// From `least` to `most`.
inline Nanos any_time(Random& random, Nanos least, Nanos most) {
  return least + Nanos(random.below(static_cast<std::uint64_t>((most - least).count()) + 1));
}

// What goes wrong with a request.
enum class Fault : std::uint8_t {
  kRefused,
  kHangs,  // and has no effect
  kResponseIsLost,
  kResponseIsSlow,
  kArrivesLate,  // usually after its client has given up, and has sent other requests
};
inline constexpr std::uint64_t kFaults = 5;

// One container's way to the bucket. Times are those of scheduler::elapsed().
struct Link {
  Nanos bad_until{0};
  double share = 0;            // of the requests that have a fault until then
  std::optional<Fault> fault;  // nullopt: any
  bool only_uploads = false;
  Nanos disturbed_until{-1};  // the end of the last fault so far
};

// An S3 server with one bucket. Its reads and listings show all finished writes.
class SimBucket {
 public:
  static constexpr const char* kEndpoint = "http://bucket.invalid";
  // No request takes effect or ends later than this.
  static constexpr Nanos kDelayMax = std::chrono::seconds(40);

  explicit SimBucket(Random& random) : random_(random) {}

  // As curl::Client::send(). Stopping `pause` cancels the request, which may still take effect.
  Result<curl::Response> send(const curl::Request& request, Link& link, Pause& pause);
  // As an operator does.
  void remove(const std::string& name);

 private:
  struct Object {
    Bytes content;
    curl::Headers headers;
  };
  struct Call {
    std::string method;
    std::string name;
    std::string query;
    curl::Response message;  // has the request's headers and body
    curl::Response response = {.status = 503, .headers = {}, .body = {}, .redirect_url = {}};
  };

  std::optional<Fault> draw_fault(const curl::Request& request, const Link& link);
  // Executes the calls that have arrived by now.
  void catch_up();
  curl::Response execute(const Call& call);
  curl::Response put(const Call& call);
  [[nodiscard]] curl::Response list(const std::string& query) const;

  Random& random_;
  std::map<std::string, Object> objects_;
  std::multimap<Nanos, std::shared_ptr<Call>> arriving_;
};

}  // namespace rqlite::deployments
