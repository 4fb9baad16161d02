#pragma once

#include <cstdint>

#include "api/http/routing/router.h"
#include "cluster/forwarding/forwarder.h"
#include "cluster/forwarding/retry_policy.h"

namespace rqlite::http {

// What the choice of a node depends on. These are questions and not values, because some answers
// take a lock, which a leader must not do for each request. Only the first two are asked of a node
// that is not open.
class Situation {
 public:
  virtual ~Situation() = default;
  virtual bool is_open() = 0;
  virtual bool is_forwarded() = 0;
  virtual bool has_level_none() = 0;
  // Whether the client has asked for a redirect, and this node does not lead.
  virtual bool wants_redirect() = 0;
  // Forwarder documents these.
  virtual bool forwards(forwarding::Repeat repeat) = 0;
  virtual forwarding::Forwarder::Place place_of_ready_leader() = 0;
};

enum class Destination : std::uint8_t {
  kHere,           // if it needs a leader and this node is none, the operation reports that
  kHereIfItReads,  // otherwise it is routed again, as Policy::kWrite
  kLeader,         // a follower may still catch up, and run a linearizable read itself
  kRedirect,
  // Only for Policy::kReadyLeader:
  kNotYet,  // ask again when there is a leader
  kRefusedNotOpen,
  kRefusedLeaderChanged,
};

constexpr forwarding::Repeat repeat_of(Policy policy) {
  switch (policy) {
    case Policy::kRead:
    case Policy::kByLevel:
      return forwarding::Repeat::kRead;
    case Policy::kWrite:
    case Policy::kByStatements:
      return forwarding::Repeat::kWrite;
    case Policy::kCommand:
      return forwarding::Repeat::kCommand;
    case Policy::kOnce:
    case Policy::kReadyLeader:
      break;
  }
  return forwarding::Repeat::kOnce;
}

inline Destination destination_of_ready_leader(Situation& situation) {
  using Place = forwarding::Forwarder::Place;
  if (!situation.is_open()) return Destination::kRefusedNotOpen;
  const Place place = situation.place_of_ready_leader();
  if (place == Place::kHere) return Destination::kHere;
  if (place == Place::kNotYet) return Destination::kNotYet;
  if (situation.is_forwarded()) return Destination::kRefusedLeaderChanged;
  return situation.wants_redirect() ? Destination::kRedirect : Destination::kLeader;
}

// Where a request goes next. Depends only on its arguments; the router carries it out.
inline Destination destination_of(Policy policy, Situation& situation) {
  if (policy == Policy::kReadyLeader) return destination_of_ready_leader(situation);
  if (!situation.is_open() || situation.is_forwarded()) return Destination::kHere;
  const bool forwards = situation.forwards(repeat_of(policy));
  const bool redirects = situation.wants_redirect();
  if (!forwards && !redirects) return Destination::kHere;
  if (policy == Policy::kByLevel && situation.has_level_none()) return Destination::kHere;
  if (policy == Policy::kByStatements && situation.has_level_none()) {
    return Destination::kHereIfItReads;
  }
  return redirects ? Destination::kRedirect : Destination::kLeader;
}

}  // namespace rqlite::http
