#pragma once

#include <cstdint>
#include <memory>
#include <set>
#include <tuple>

#include "common/base/mutex.h"
#include "storage/command/command.h"
#include "storage/replica/write.h"

namespace rqlite::replica {

// The forwarded writes that this leader has received and not answered.
//
// A member that stops waiting for write 5 says with write 6 that 5 is answered, and the state
// machine admits no copy of 5 after that. But if the members defer 5, its open entry comes after 6.
// So the leader leaves that news out of its entries for as long as it has 5.
//
// Thread-safe.
class ForwardedOrigins {
 public:
  // Lowers the `answered_below` of `origin` as necessary. The write counts until the returned
  // callback is destroyed, which *this must outlive.
  std::unique_ptr<WriteCallback> add(command::Origin& origin,
                                     std::unique_ptr<WriteCallback> callback) EXCLUDES(mutex_);

 private:
  class Callback;
  using Writes = std::multiset<std::tuple<std::uint64_t, std::uint64_t, std::uint64_t>>;

  Mutex mutex_;
  Writes writes_ GUARDED_BY(mutex_);  // member, epoch and number
};

}  // namespace rqlite::replica
