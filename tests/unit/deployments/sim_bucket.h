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
  // The bucket works on it for a while. Until then, other writes of the object get a conflict.
  kTakesEffectSlowly,
};
inline constexpr std::uint64_t kFaults = 6;

// One container's way to the bucket. Times are those of scheduler::elapsed().
struct Link {
  Nanos bad_until{0};
  double share = 0;            // of the requests that have a fault until then
  std::optional<Fault> fault;  // nullopt: any
  bool only_uploads = false;
  // No fault delays a request by more than this.
  Nanos delay_max = std::chrono::seconds(39);
  Nanos disturbed_until{-1};  // the end of the last fault so far
  // The bandwidth until `slow_until`. The requests that are under way at a request's start share
  // it with that request.
  std::int64_t bytes_per_second = 0;
  Nanos slow_until{0};
  std::int64_t requests_under_way = 0;
};

// The services differ in two responses.
enum class Provider : std::uint8_t {
  kAmazon,  // 409 for a conditional write beside another write; 204 for deleting a missing object
  kGoogle,  // 429 for any write beside another one; 404 for deleting a missing object
};

// An S3 server with one bucket. Its reads and listings show all finished writes.
class SimBucket {
 public:
  static constexpr const char* kEndpoint = "http://bucket.invalid";

  SimBucket(Random& random, Provider provider) : random_(random), provider_(provider) {}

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
    // When the bucket begins to work on it.
    Nanos begins{0};

    [[nodiscard]] bool is_write() const { return method == "PUT" || method == "DELETE"; }
  };

  std::optional<Fault> draw_fault(const curl::Request& request, const Link& link);
  // Executes the calls that have arrived by now.
  void catch_up();
  // Whether the bucket is working on another write of the object.
  [[nodiscard]] bool is_busy_with(const std::string& name) const;
  curl::Response execute(const Call& call);
  curl::Response put(const Call& call);
  [[nodiscard]] curl::Response list(const std::string& query) const;

  Random& random_;
  const Provider provider_;
  std::map<std::string, Object> objects_;
  std::multimap<Nanos, std::shared_ptr<Call>> arriving_;
};

}  // namespace rqlite::deployments
