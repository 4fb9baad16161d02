#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace rqlite::auth {

// Whose password a request brings, and where it came from.
struct Attempt {
  std::string client;  // the address, without a port
  std::string user;    // as the client says, whether or not there is such a user
  std::string password;

  friend bool operator==(const Attempt&, const Attempt&) = default;
};

// The passwords that wait to be hashed, in an order in which no client's guesses delay others.
//
// Clients take turns, and so do the user names of one client, because many clients may share the
// address of a proxy. Whether a user exists makes no difference, so waiting times reveal nothing.
// Requests with the same attempt wait together, for one hash. Not thread-safe.
class HashQueue {
 public:
  struct Limits {
    // Each attempt costs a hash, which is time.
    std::size_t attempts = 256;            // that may wait
    std::size_t attempts_of_client = 64;   // of these
    std::size_t passwords_of_client = 16;  // for the same user
    // Further requests with an attempt that waits only cost memory. A pool of connections sends
    // many of them when it starts.
    std::size_t joined = 16384;
    std::size_t joined_of_client = 4096;  // of these
  };
  enum class Placement {
    kNew,     // next() will return it in a turn of its own
    kJoined,  // next() will return it together with an equal attempt
    kFull,
    kClientHasTooMany,
  };
  friend bool waits(Placement each) {
    return each == Placement::kNew || each == Placement::kJoined;
  }

  HashQueue() : HashQueue(Limits()) {}
  explicit HashQueue(Limits limits) : limits_(limits) {}

  // `check` is what to do when it is the attempt's turn. Drops it if the outcome is an error.
  Placement push(Attempt attempt, std::function<void()> check);

  // Removes and returns the checks of the attempt whose turn it is. Empty: none waits.
  std::vector<std::function<void()>> next();

 private:
  struct Waiting {
    Attempt attempt;
    std::vector<std::function<void()>> checks;
    // The lowest comes first. All attempts of a client have the same first number, and all of a
    // client's user the same second one.
    std::uint64_t turn_of_client;
    std::uint64_t turn_of_user;
  };

  Limits limits_;
  std::vector<Waiting> waiting_;  // in the order of their arrival
  std::uint64_t last_turn_ = 0;
};

}  // namespace rqlite::auth
