#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "common/base/clock.h"
#include "common/base/mutex.h"

namespace rqlite::auth {

// Counts the requests that were refused although they had a login, and puts them into few words: at
// most kNamedMax + 1 lines per minute, the first ones soon after the first refusal. Thread-safe.
class RefusedLogins {
 public:
  static constexpr std::size_t kNamedMax = 10;  // combinations of a user, a client and a reason

  // `why` is a constant; empty: a wrong password, or no permission.
  void add(std::string_view user, std::string_view client, std::string_view why = {})
      EXCLUDES(mutex_);

  // Returns the lines to log now, and begins to count anew if there are any.
  std::vector<std::string> take(TimePoint now) EXCLUDES(mutex_);

 private:
  using Refusal = std::tuple<std::string, std::string, std::string_view>;  // user, client, why

  Mutex mutex_;
  std::map<Refusal, std::uint64_t> counts_ GUARDED_BY(mutex_);
  std::uint64_t others_ GUARDED_BY(mutex_) = 0;
  std::optional<TimePoint> told_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::auth
