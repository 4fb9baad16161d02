#include "queue/paced_node.h"

#include <algorithm>
#include <chrono>
#include <limits>
#include <utility>

#include "common/base/check.h"
#include "services/queue/spaced_numbers.h"
#include "storage/command/level.h"
#include "storage/command/request.h"

namespace rqlite::queue {
namespace {

using namespace std::chrono_literals;
using Kind = replica::WriterTime::Work;

constexpr Nanos kTick = 1ms;
constexpr Nanos kClientTimeout = 30s;
constexpr std::size_t kRowBytes = 100;
// For making a row and parsing it.
constexpr Nanos kSendingOfRowTakes = 2us;

double seconds_of(Nanos time) { return std::chrono::duration<double>(time).count(); }

Nanos times(std::size_t count, Nanos each) { return static_cast<std::int64_t>(count) * each; }

}  // namespace

double Waits::quantile(double share) const {
  if (all_.empty()) return std::numeric_limits<double>::infinity();
  std::vector<Nanos> sorted = all_;
  const auto at =
      sorted.begin() + static_cast<std::ptrdiff_t>(share * static_cast<double>(all_.size() - 1));
  std::ranges::nth_element(sorted, at);
  return seconds_of(*at);
}

PacedNode::PacedNode(WriterModel::Options options)
    : writer_(options, *this, clock_), tick_at_(clock_.now()) {
  CHECK(files_.make_directories("/data").ok());
  sessions_.members_changed({{{writer_.raft_id(), "node"}}, {}, command::kLevelMax});
  auto spooler = Spooler::open({.spool = {.directory = "/data/queue"}}, files_, sessions_, clock_);
  auto numbers =
      SequenceNumbers::open(files_, "/data/numbers", first_number_at(clock_.wall_now(), "node"));
  CHECK(spooler.ok() && numbers.ok());
  first_number_ = numbers->first();
  queue_ = std::make_unique<WriteQueue>(WriteQueue::Limits(), std::move(*numbers), writer_, clock_,
                                        std::move(*spooler));
  tick();
}

void PacedNode::add(const Senders& senders) {
  for (int i = 0; i < senders.connections; i++)
    connections_.push_back(
        {senders_.size(), clock_.now() + i * senders.every / senders.connections});
  senders_.push_back(senders);
  command::RequestBuilder builder(requests_.emplace_back(), {});
  if (!senders.user.empty()) builder.set_user({senders.user, "limits"});
  builder.begin_statement(std::string(senders.rows * kRowBytes, 'x'));
}

void PacedNode::maintain(Nanos takes) {
  writer_.write_plain({.takes = takes}, Kind::kOther, [] {});
}

void PacedNode::expire(std::size_t limit) {
  job_limit_ = limit;
  schedule_.set_jobs({{.name = "expire", .every = 1s, .repeats = true}});
}

PacedNode::Figures PacedNode::run(Nanos time) {
  figures_ = {};
  figures_.senders.resize(senders_.size());
  const TimePoint began = clock_.now();
  while (clock_.now() < began + time) writer_.step();

  for (const Connection& each : connections_) {
    if (each.waits_since)
      figures_.senders[each.senders].waits.add(clock_.now() - *each.waits_since);
  }
  if (plain_waits_since_) figures_.plain_writes.add(clock_.now() - *plain_waits_since_);
  const double seconds = seconds_of(clock_.now() - began);
  figures_.rows_per_second /= seconds;
  for (Figures::OfSenders& each : figures_.senders) each.rows_per_second /= seconds;
  return figures_;
}

void PacedNode::pass(Nanos time) {
  const TimePoint end = clock_.now() + time;
  while (tick_at_ <= end) {
    clock_.advance(tick_at_ - clock_.now());
    tick();
  }
  clock_.advance(end - clock_.now());
}

WriterModel::Work PacedNode::work_of(std::uint64_t number) const {
  return accepted_[number - first_number_].work;
}

void PacedNode::on_visible(std::uint64_t number) {
  std::size_t rows = 0;
  for (; visible_ <= number - first_number_; visible_++) {
    rows += accepted_[visible_].work.rows;
    invisible_work_ -= accepted_[visible_].work.takes;
  }
  figures_.rows_per_second += static_cast<double>(rows);
  fresh_rows_.emplace_back(clock_.now(), rows);
}

void PacedNode::tick() {
  const TimePoint now = clock_.now();
  tick_at_ = now + kTick;
  for (Connection& each : connections_) {
    if (!each.waits_since && each.next_at <= now && senders_[each.senders].requests_max > 0)
      send(each);
  }
  if (plain_pause_ && !plain_waits_since_ && plain_at_ <= now) write_plain();
  if (job_limit_ != 0 && !job_runs_) run_job();
  for (int steps = 0; queue_->due().value_or(TimePoint::max()) <= now; steps++) {
    CHECK(steps < 1000);
    queue_->work();
  }
  if (visible_ > 0) figures_.ages.add(now - accepted_[visible_ - 1].at);
  figures_.batches_max = std::max(figures_.batches_max, writer_.unanswered_entries());
  figures_.work_max = std::max(figures_.work_max, seconds_of(invisible_work_));
}

void PacedNode::send(Connection& connection) {
  senders_[connection.senders].requests_max--;
  connection.waits_since = clock_.now();
  const auto on_decision = [this, &connection](const Result<std::uint64_t>& number) {
    const Senders& senders = senders_[connection.senders];
    Figures::OfSenders& figures = figures_.senders[connection.senders];
    const TimePoint now = clock_.now();
    const TimePoint sent = *std::exchange(connection.waits_since, std::nullopt);
    connection.next_at =
        std::max(sent + senders.every, now + times(senders.rows, kSendingOfRowTakes));
    figures.waits.add(now - sent);
    if (!number.ok()) {
      figures.refused++;
      return;
    }
    figures.rows_per_second += static_cast<double>(senders.rows);
    const Nanos takes = senders.takes + times(senders.rows, WriterModel::kRowTakes);
    accepted_.push_back({{senders.rows, takes}, now});
    invisible_work_ += takes;
  };
  const Original letter{.number = senders_[connection.senders].are_letters ? 1U : 0U};
  queue_->push(
      {requests_[connection.senders], nullptr, clock_.now() + kClientTimeout, on_decision, letter});
}

void PacedNode::write_plain() {
  plain_waits_since_ = clock_.now();
  const auto propose = [this] {
    writer_.write_plain({1, WriterModel::kRowTakes}, Kind::kOther, [this] {
      figures_.plain_writes.add(clock_.now() - *std::exchange(plain_waits_since_, std::nullopt));
      plain_at_ = clock_.now() + *plain_pause_;
    });
  };
  if (is_plain_remote_) return propose();
  // As over HTTP, it waits for all that this node's queue has accepted.
  queue_->when_settled(queue_->flush(), propose);
}

// As jobs::Runner does.
void PacedNode::run_job() {
  const TimePoint began = clock_.now();
  for (; !fresh_rows_.empty() && fresh_rows_.front().first + 3s <= began; fresh_rows_.pop_front())
    expired_rows_ += fresh_rows_.front().second;
  const std::optional<jobs::Schedule::State> job = schedule_.take_next(/*leads=*/true);
  if (!job) return;
  const std::size_t rows_max = static_cast<std::size_t>(job->runs) * job_limit_;
  const std::size_t rows = std::min(expired_rows_, rows_max);
  jobs::Schedule::Outcome outcome{.rows = rows,
                                  .has_more = rows + job_limit_ > rows_max,
                                  .took = times(rows, WriterModel::kRowTakes),
                                  .batches_took = -writer_.time_of_batches(),
                                  .runs = job->runs};
  job_runs_ = true;
  writer_.write_plain({rows, outcome.took}, Kind::kNone, [this, began, outcome]() mutable {
    expired_rows_ -= outcome.rows;
    outcome.batches_took += writer_.time_of_batches();
    outcome.elapsed = clock_.now() - began;
    schedule_.note_runs("expire", outcome);
    job_runs_ = false;
  });
}

}  // namespace rqlite::queue
