#include "cluster/port/own_pass.h"

#include <chrono>

#include "cluster/peer/peer_protocol.h"

namespace rqlite::port {
namespace {

using namespace std::chrono_literals;

// When a running cluster gets its secret, members apply that entry at different times.
constexpr auto kGrace = 10s;

// Takes the same time wherever they differ, so that it cannot be guessed one character after
// another.
bool is_same(std::string_view one, std::string_view other) {
  if (one.size() != other.size()) return false;
  int difference = 0;
  for (std::size_t i = 0; i < one.size(); i++) difference |= one[i] ^ other[i];
  return difference == 0;
}

}  // namespace

void OwnPass::set(const std::string& cluster_id, const std::string& secret) {
  MutexLock lock(mutex_);
  const bool is_running = cluster_id == cluster_id_;
  if (secret != secret_) checked_from_ = is_running ? clock_.now() + kGrace : TimePoint();
  cluster_id_ = cluster_id;
  secret_ = secret;
}

void OwnPass::learn(std::string_view shown) {
  MutexLock lock(mutex_);
  // A node that joins needs the cluster's id, even if there is no secret yet.
  if (!peer::secret_in(shown).empty() || peer::secret_in(learned_).empty()) learned_ = shown;
}

std::string OwnPass::text() {
  MutexLock lock(mutex_);
  if (secret_.empty() && (cluster_id_.empty() || peer::cluster_in(learned_) == cluster_id_) &&
      !learned_.empty()) {
    return learned_;
  }
  return peer::make_pass(cluster_id_, secret_);
}

Status OwnPass::check(std::string_view shown) {
  MutexLock lock(mutex_);
  if (secret_.empty() || clock_.now() < checked_from_) return {};
  if (is_same(peer::secret_in(shown), secret_)) return {};
  return {Code::kUnavailable, "the request does not show the secret of the cluster"};
}

}  // namespace rqlite::port
