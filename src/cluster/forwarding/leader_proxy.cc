#include "cluster/forwarding/leader_proxy.h"

#include <utility>

namespace rqlite::forwarding {
namespace {

using namespace std::chrono_literals;

constexpr Nanos kWaiterCheckInterval = 100ms;

Status node_stops() { return {Code::kUnavailable, "the node stops"}; }
Status too_many() { return {Code::kFull, "too many requests are on their way to the leader"}; }

}  // namespace

// One client request until it is answered. The callbacks that may still answer it keep it alive.
class LeaderProxy::InFlight final : public RelayedRequest,
                                    public std::enable_shared_from_this<InFlight> {
 public:
  InFlight(LeaderProxy& proxy, std::uint64_t id, RequestKind kind, const RetryPolicy::Terms& terms,
           std::unique_ptr<ClientRequest> request)
      : proxy_(proxy),
        id_(id),
        kind_(kind),
        repeat_(terms.repeat),
        client_(std::move(request)),
        policy_(terms, proxy.options_.retry, proxy.clock_.now()) {
    if (repeat_ == Repeat::kWrite) origin_ = proxy_.numbers_.begin();
  }
  ~InFlight() override {
    if (origin_) proxy_.numbers_.end(origin_->number);
    MutexLock lock(proxy_.mutex_);
    proxy_.in_flight_.erase(id_);
  }
  InFlight(const InFlight&) = delete;
  InFlight& operator=(const InFlight&) = delete;

  // Sends the request to the leader, or waits for a permit first.
  void begin() EXCLUDES(proxy_.mutex_) {
    RetryPolicy::Step step;
    {
      MutexLock lock(proxy_.mutex_);
      const std::optional<Leader> leader = proxy_.deps_.leader();
      if (proxy_.has_ended_) {
        step = policy_.end(node_stops());
      } else if (is_cancelled_) {
        step = policy_.end({Code::kUnavailable, "the request was cancelled"});
      } else if (!needs_permit(leader) || take_permit_of(lane())) {
        step = policy_.begin(leader, proxy_.clock_.now());
        note(step);
      } else if (proxy_.watch_waiters()) {
        return proxy_.lanes_[lane()].wait(shared_from_this(), policy_.permit_deadline());
      } else {
        step = policy_.end(too_many());
      }
    }
    carry_out(step);
  }
  // The permit that it has waited for.
  void admit(Permit permit) EXCLUDES(proxy_.mutex_) {
    {
      MutexLock lock(proxy_.mutex_);
      permit_ = std::move(permit);
    }
    begin();
  }

  void failed(const Failure& failure) override EXCLUDES(proxy_.mutex_) {
    RetryPolicy::Step step;
    {
      MutexLock lock(proxy_.mutex_);
      step = proxy_.has_ended_ || is_cancelled_
                 ? policy_.end(failure.why)
                 : policy_.failed(failure, proxy_.deps_.leader(), proxy_.clock_.now());
      note(step);
    }
    carry_out(step);
  }
  bool is_in_doubt() override EXCLUDES(proxy_.mutex_) {
    MutexLock lock(proxy_.mutex_);
    return policy_.is_in_doubt();
  }
  Permit take_permit() override EXCLUDES(proxy_.mutex_) {
    MutexLock lock(proxy_.mutex_);
    return std::exchange(permit_, nullptr);
  }

  void leader_changed() EXCLUDES(proxy_.mutex_) {
    net::CallHandle call;
    {
      MutexLock lock(proxy_.mutex_);
      const std::optional<Leader> leader = proxy_.deps_.leader();
      if (!leader || !policy_.leader_changed(leader->id)) return;
      call = call_;
    }
    call.give_up();
  }
  // The node stops, and the client gets an answer now.
  void give_up() EXCLUDES(proxy_.mutex_) {
    net::CallHandle call;
    {
      MutexLock lock(proxy_.mutex_);
      policy_.give_up();
      call = call_;
    }
    call.give_up();
  }
  // The same, and no further copy is sent.
  void cancel() EXCLUDES(proxy_.mutex_) {
    {
      MutexLock lock(proxy_.mutex_);
      is_cancelled_ = true;
    }
    give_up();
  }
  void cancel_on(const std::stop_token& token) {
    on_cancel_.emplace(token, [weak = weak_from_this()] {
      if (const auto alive = weak.lock()) alive->cancel();
    });
  }

 private:
  [[nodiscard]] bool needs_permit(const std::optional<Leader>& leader) const
      REQUIRES(proxy_.mutex_) {
    return (repeat_ == Repeat::kWrite || repeat_ == Repeat::kRead) && !permit_ && leader &&
           !leader->is_self;
  }
  [[nodiscard]] Lane lane() const { return repeat_ == Repeat::kWrite ? kWrites : kReads; }
  // False: none is free.
  [[nodiscard]] bool take_permit_of(Lane lane) REQUIRES(proxy_.mutex_) {
    policy_.restart_patience();
    if (!proxy_.lanes_[lane].take()) return false;
    permit_ = proxy_.new_permit(lane);
    return true;
  }

  // Counts the copy that is about to be sent.
  void note(const RetryPolicy::Step& step) REQUIRES(proxy_.mutex_) {
    if (step.action != RetryPolicy::Action::kSend) return;
    Counters& counters = proxy_.counters_;
    (policy_.sent() == 1 ? counters.forwarded : counters.retries)[kind_]++;
    call_ = {};
  }

  void carry_out(const RetryPolicy::Step& step) EXCLUDES(proxy_.mutex_) {
    switch (step.action) {
      case RetryPolicy::Action::kSend:
        return send(step);
      case RetryPolicy::Action::kRunHere:
        return client_->run_here(
            origin_, [self = shared_from_this()](const Status& why) { self->failed({why}); });
      case RetryPolicy::Action::kWait:
        if (proxy_.scheduler_.later(step.delay, [self = shared_from_this()] { self->begin(); }))
          return;
        return fail(step.why);
      case RetryPolicy::Action::kFail:
        return fail(step.why);
    }
  }

  void send(const RetryPolicy::Step& step) EXCLUDES(proxy_.mutex_) {
    net::CallHandle call =
        client_->send(step.to, {origin_, step.timeout, step.new_connection}, shared_from_this());
    {
      MutexLock lock(proxy_.mutex_);
      // The call may have ended already, and its thread have sent the next copy.
      if (policy_.sent() != step.number) return;
      call_ = call;
      if (!policy_.is_given_up()) return;
    }
    call.give_up();
  }

  void fail(const Status& why) EXCLUDES(proxy_.mutex_) {
    {
      MutexLock lock(proxy_.mutex_);
      if (policy_.sent() > 0) proxy_.counters_.failed[kind_]++;
    }
    client_->fail(why);
  }

  LeaderProxy& proxy_;
  const std::uint64_t id_;
  const RequestKind kind_;
  const Repeat repeat_;
  const std::unique_ptr<ClientRequest> client_;
  std::optional<command::Origin> origin_;
  std::optional<std::stop_callback<std::function<void()>>> on_cancel_;

  RetryPolicy policy_ GUARDED_BY(proxy_.mutex_);
  bool is_cancelled_ GUARDED_BY(proxy_.mutex_) = false;
  Permit permit_ GUARDED_BY(proxy_.mutex_);
  net::CallHandle call_ GUARDED_BY(proxy_.mutex_);  // of the last copy
};

LeaderProxy::LeaderProxy(Dependencies& dependencies, Scheduler& scheduler,
                         dedup::OriginNumbers& numbers, Counters& counters, const Clock& clock,
                         const Options& options)
    : deps_(dependencies),
      scheduler_(scheduler),
      numbers_(numbers),
      counters_(counters),
      clock_(clock),
      options_(options),
      lanes_{PermitQueue<std::shared_ptr<InFlight>>(options.at_once),
             PermitQueue<std::shared_ptr<InFlight>>(options.at_once)} {}

void LeaderProxy::forward(RequestKind kind, const RetryPolicy::Terms& terms,
                          std::unique_ptr<ClientRequest> request, const std::stop_token& cancel) {
  std::uint64_t id = 0;
  {
    MutexLock lock(mutex_);
    id = next_id_++;
  }
  const auto made = std::make_shared<InFlight>(*this, id, kind, terms, std::move(request));
  {
    MutexLock lock(mutex_);
    in_flight_.emplace(id, made.get());
  }
  if (cancel.stop_possible()) made->cancel_on(cancel);
  made->begin();
}

// Permits.

Permit LeaderProxy::new_permit(Lane lane) {
  return {static_cast<const void*>(this), [this, lane](const void*) { release_permit(lane); }};
}

void LeaderProxy::release_permit(Lane lane) {
  std::optional<std::shared_ptr<InFlight>> next;
  {
    MutexLock lock(mutex_);
    next = lanes_[lane].give_back(clock_.now());
  }
  if (!next) return;
  // Not on this stack: the thread that releases a permit may hold locks.
  const Permit permit = new_permit(lane);
  if (scheduler_.later(Nanos(0), [next = *next, permit] { next->admit(permit); })) return;
  std::vector<std::shared_ptr<InFlight>> all;
  {
    MutexLock lock(mutex_);
    all = take_waiters();
  }
  all.push_back(*next);
  for (const auto& each : all) each->failed({too_many()});
}

bool LeaderProxy::watch_waiters() {
  if (!is_watched_)
    is_watched_ = scheduler_.later(kWaiterCheckInterval, [this] { fail_late_waiters(); });
  return is_watched_;
}

void LeaderProxy::fail_late_waiters() {
  std::vector<std::shared_ptr<InFlight>> late;
  {
    MutexLock lock(mutex_);
    is_watched_ = false;
    bool any_left = false;
    for (auto& lane : lanes_) {
      for (auto& each : lane.take_late(clock_.now())) late.push_back(std::move(each));
      any_left = any_left || lane.has_waiters();
    }
    if (any_left && !watch_waiters()) {
      for (auto& each : take_waiters()) late.push_back(std::move(each));
    }
  }
  for (const auto& each : late) each->failed({too_many()});
}

std::vector<std::shared_ptr<LeaderProxy::InFlight>> LeaderProxy::take_waiters() {
  std::vector<std::shared_ptr<InFlight>> all;
  for (auto& lane : lanes_) {
    for (auto& each : lane.take_all()) all.push_back(std::move(each));
  }
  return all;
}

// The leader.

Nanos LeaderProxy::note_leader(const std::optional<Leader>& leader, TimePoint now) {
  if (leader) {
    lost_at_.reset();
  } else if (!lost_at_) {
    lost_at_ = now;
  }
  return lost_at_ ? later(*lost_at_, options_.retry.patience) - now : Nanos(0);
}

bool LeaderProxy::expects_leader() {
  MutexLock lock(mutex_);
  const std::optional<Leader> leader = deps_.leader();
  return note_leader(leader, clock_.now()) > Nanos(0) || leader;
}

void LeaderProxy::await_leader(std::function<void(bool)> then) {
  std::uint64_t id = 0;
  Nanos left{0};
  bool is_there = false;
  {
    MutexLock lock(mutex_);
    const std::optional<Leader> leader = deps_.leader();
    is_there = leader.has_value();
    left = note_leader(leader, clock_.now());
    if (left > Nanos(0)) {
      id = next_id_++;
      awaiting_.emplace(id, then);
    }
  }
  if (left <= Nanos(0)) return then(is_there);
  auto stop_waiting = [this, id] {
    Awaiting::node_type waiter;
    {
      MutexLock lock(mutex_);
      waiter = awaiting_.extract(id);
    }
    if (waiter) waiter.mapped()(false);
  };
  if (!scheduler_.later(left, stop_waiting)) stop_waiting();
}

void LeaderProxy::leader_changed() {
  std::vector<std::shared_ptr<InFlight>> waiters;
  Awaiting awaiting;
  {
    MutexLock lock(mutex_);
    const std::optional<Leader> leader = deps_.leader();
    note_leader(leader, clock_.now());
    if (leader) {
      awaiting.swap(awaiting_);
    } else {
      waiters = take_waiters();  // for a permit
    }
  }
  for (const auto& each : waiters) each->begin();  // looks for the next leader
  for (const auto& each : in_flight()) each->leader_changed();
  for (const auto& [id, then] : awaiting) then(true);
}

std::vector<std::shared_ptr<LeaderProxy::InFlight>> LeaderProxy::in_flight() {
  std::vector<std::shared_ptr<InFlight>> all;
  MutexLock lock(mutex_);
  for (const auto& [id, each] : in_flight_) {
    if (auto alive = each->weak_from_this().lock()) all.push_back(std::move(alive));
  }
  return all;
}

void LeaderProxy::end_after(Nanos patience) {
  (void)scheduler_.later(patience, [this] {
    std::vector<std::shared_ptr<InFlight>> waiters;
    {
      MutexLock lock(mutex_);
      has_ended_ = true;
      waiters = take_waiters();
    }
    for (const auto& each : waiters) each->begin();  // fails now
    for (const auto& each : in_flight()) each->give_up();
  });
}

}  // namespace rqlite::forwarding
