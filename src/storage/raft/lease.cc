#include "storage/raft/lease.h"

#include <utility>

namespace rqlite::raft {

class Lease::Renewal final : public Read {
 public:
  explicit Renewal(Lease& lease)
      : lease_(lease),
        changes_(lease.changes_),
        until_(lease.clock_.now() + lease.length_),
        wall_until_(lease.clock_.wall_now() + lease.length_) {}

  void ready(Index /*index*/) override {
    if (changes_ != lease_.changes_) return;
    lease_.wall_until_ = wall_until_;
    lease_.until_ = until_;
  }
  void failed(const Status& /*why*/) override {}
  [[nodiscard]] bool is_late() const override { return lease_.clock_.now() >= until_; }

 private:
  Lease& lease_;
  const std::uint64_t changes_;
  const TimePoint until_;
  const WallTime wall_until_;
};

void Lease::rest_on(Basis basis) {
  if (std::exchange(basis_, basis) == basis) return;
  changes_++;
  until_ = basis == Basis::kOnlyVoter ? TimePoint::max() : TimePoint::min();
}

std::unique_ptr<Read> Lease::renewal() { return std::make_unique<Renewal>(*this); }

bool Lease::holds(Nanos grace) const {
  const TimePoint until = until_;
  if (until == TimePoint::max()) return true;
  if (until == TimePoint::min()) return false;
  return clock_.now() - until < grace && clock_.wall_now() - wall_until_.load() < grace;
}

}  // namespace rqlite::raft
