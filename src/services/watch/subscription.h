#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "common/net/event_stream.h"

namespace rqlite::watch {

// The limits of one run, which Query::run must keep.
inline constexpr Nanos kRunTimeMax = std::chrono::seconds(1);
inline constexpr std::size_t kResultBytesMax = 256 << 10;

// What one run of a query yields.
struct Outcome {
  Bytes json;            // one line; empty: there is nothing to tell
  bool is_final = true;  // false: another run on the same data may do better, as after a timeout
};

// Streams with equal `request` and `options` share their runs.
struct Query {
  Bytes request;        // command/request.h, which includes the user's limits
  std::string options;  // all else that the outcome depends on
  // Reads this node's data. Calls `then` once, on any thread.
  std::function<void(const Bytes& request, std::function<void(Outcome)> then)> run;
};

enum class Access : std::uint8_t {
  kGranted,
  kRevoked,
  kUndecided,  // ask again later: the password is being hashed
};

// Who gets the results.
struct Client {
  std::shared_ptr<net::EventStream> events;
  std::function<Access()> check_access;  // called before each event or comment; must not block
  bool needs_fresh_data = true;          // false: it stays when this node is cut off
};

struct Subscription {
  Query query;
  Client client;
};

}  // namespace rqlite::watch
