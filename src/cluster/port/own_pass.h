#pragma once

#include <string>
#include <string_view>

#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "common/base/status.h"

namespace rqlite::port {

// What this node shows to other members at the inter-node port, and expects of them: the cluster's
// id and its secret (peer::make_pass()).
//
// A cluster gets its secret through the log, so a member that is behind does not know it yet. Each
// member that connects to it shows the secret, above all the leader.
//
// Thread-safe.
class OwnPass {
 public:
  // The clock must outlive it.
  explicit OwnPass(const Clock& clock) : clock_(clock) {}

  // Sets what the applied entries say. `secret` is empty if the cluster has none yet.
  void set(const std::string& cluster_id, const std::string& secret) EXCLUDES(mutex_);
  // Another member, which may be ahead, has shown its pass.
  void learn(std::string_view shown) EXCLUDES(mutex_);
  // For other members.
  [[nodiscard]] std::string text() EXCLUDES(mutex_);
  // Ok unless the secret in `shown`, a pass of this cluster, is missing or wrong.
  [[nodiscard]] Status check(std::string_view shown) EXCLUDES(mutex_);

 private:
  const Clock& clock_;
  Mutex mutex_;
  std::string cluster_id_ GUARDED_BY(mutex_);
  std::string secret_ GUARDED_BY(mutex_);   // as the log says
  std::string learned_ GUARDED_BY(mutex_);  // a pass
  TimePoint checked_from_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::port
