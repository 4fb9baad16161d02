#include "queue/spooler_fixture.h"

#include <utility>

#include "services/queue/spaced_numbers.h"
#include "storage/command/command.h"

namespace rqlite::queue {

ModelCluster::ModelCluster() { change_members(); }

void ModelCluster::write(Bytes batch, const command::StreamPlace& place,
                         std::unique_ptr<replica::WriteCallback> callback) {
  if (!has_leader) return callback->failed({Code::kNoLeader, "leader not found"});
  if (batch.size() > batch_bytes_max) return callback->failed({Code::kTooLarge, "too large"});
  packets.push_back({std::move(batch), place, std::move(callback)});
}

bool ModelCluster::execute(std::size_t position, const std::function<void()>& meanwhile) {
  const command::StreamPlace place = packets[position].place;
  const std::size_t requests = names_in(packets[position].batch).size();
  listener_->on_stream_begins(packets[position].batch.size());
  meanwhile();
  listener_->on_stream_ends(packets[position].batch.size());
  return listener_->on_stream_executed(place.epoch, place.first + requests - 1, index_.next(),
                                       leads);
}

void ModelCluster::deliver(std::size_t position) {
  using Admission = dedup::QueueSessions::Admission;
  const Packet packet = std::move(packets[position]);
  packets.erase(packets.begin() + static_cast<std::ptrdiff_t>(position));
  const std::vector<std::string> names = names_in(packet.batch);
  index_ = index_.next();
  const Admission admission = leader_.admit(packet.place, names.size(), index_);
  if (admission == Admission::kNew) {
    Entry entry{packet.place, {}};
    for (const std::string& name : names) {
      const bool fails = name.front() == '(' || (has_fault && name.starts_with("bad"));
      entry.results.emplace_back().error = fails ? "failed" : "";
      executed.push_back(name);
    }
    command::any_request(packet.batch, [this](BytesView request) {
      times.push_back(command::RequestReader(request).moment().unix_milliseconds);
      return false;
    });
    leader_.applied(entry.place, index_, entry.results);
    unapplied_.push_back(std::move(entry));
  }
  if (!packet.callback) return;
  if (admission == Admission::kEarly || admission == Admission::kLate) {
    return packet.callback->failed({Code::kUnavailable, "out of order"});
  }
  std::vector<command::RequestResult> results;
  for (std::size_t i = 0; i < names.size(); i++) {
    results.push_back(
        leader_.verdict(raft::RaftId(packet.place.member), packet.place.first + i).to_result());
  }
  packet.callback->applied(index_, std::move(results));
}

bool ModelCluster::apply_here() {
  if (unapplied_.empty()) return false;
  const Entry& entry = unapplied_.front();
  here.admit(entry.place, entry.results.size(), index_);
  here.applied(entry.place, index_, entry.results);
  unapplied_.pop_front();
  return true;
}

void ModelCluster::change_members() {
  while (apply_here()) continue;
  leader_.members_changed(nodes);
  here.members_changed(nodes);
}

void ModelCluster::rejoin() {
  nodes.former.merge(nodes.members);
  self = raft::RaftId(self.value() + 1);
  nodes.members[self] = "node";
  change_members();
}

SpooledQueue::SpooledQueue(std::uint64_t seed)
    : random(seed),
      options{.spool = {.directory = "/data/queue", .segment_bytes = kRecordsOffset + 280},
              .replay = {.batch_requests = 4},
              .on_failure = [this](const Status& why) { failure = why; }} {
  EXPECT_TRUE(files.make_directories("/data").ok());
}

Status SpooledQueue::start() {
  failure = {};
  auto spooler = Spooler::open(options, files, cluster.here, clock);
  if (!spooler.ok()) return spooler.error();
  auto numbers = SequenceNumbers::open(
      numbers_disk, "/numbers",
      std::max(first_number_at(clock.wall_now(), "node"), (*spooler)->highest_old_number() + 1),
      100'000);
  if (!numbers.ok()) return numbers.error();
  queue = std::make_unique<WriteQueue>(limits, std::move(*numbers), cluster, clock,
                                       std::move(*spooler));
  return {};
}

void SpooledQueue::crash(Crash kind) {
  for (ModelCluster::Packet& each : cluster.packets) each.callback.reset();
  queue.reset();
  files.crash(kind, random);
}

void SpooledQueue::restart(Crash kind) {
  crash(kind);
  ASSERT_EQ(start().text(), "");
}

void SpooledQueue::work() {
  for (int steps = 0; queue->due().value_or(TimePoint::max()) <= clock.now(); steps++) {
    ASSERT_LT(steps, 10'000) << "the queue is busy without end";
    queue->work();
  }
}

void SpooledQueue::wait(std::chrono::milliseconds time) {
  const TimePoint end = clock.now() + time;
  for (work(); clock.now() < end && failure.ok() && !::testing::Test::HasFatalFailure(); work()) {
    clock.advance(std::min(end, queue->due().value_or(end)) - clock.now());
  }
}

void SpooledQueue::settle() {
  cluster.has_leader = true;
  for (int rounds = 0; !queue->is_idle() || !cluster.packets.empty(); rounds++) {
    ASSERT_LT(rounds, 10'000) << "the queue does not get on";
    if (cluster.packets.empty()) clock.advance(std::chrono::milliseconds(10));
    while (!cluster.packets.empty()) cluster.deliver();
    while (cluster.apply_here()) continue;
    work();
  }
  wait(std::chrono::milliseconds(200));
}

bool SpooledQueue::push(const std::string& name, std::unique_ptr<Waiter> waiter) {
  work();
  const Result<std::uint64_t> number = push_now(*queue, encode_request(name), std::move(waiter));
  if (number.ok()) last_number = *number;
  return number.ok() && queue->may_acknowledge(*number);
}

SpooledQueue::Names SpooledQueue::push_many(std::size_t count) {
  Names names;
  while (names.size() < count) {
    const std::string name = std::string("r") + std::to_string(100 + next_name++);
    if (!push(name)) break;
    names.push_back(name);
  }
  return names;
}

SpooledQueue::Names SpooledQueue::letters() {
  Names names;
  const auto take = [&names](const std::vector<DeadLetter>& some) {
    for (const DeadLetter& each : some) {
      names.push_back(names_in(each.encoded).front() + (each.may_have_been_stored ? "?" : ""));
    }
    return true;
  };
  EXPECT_EQ(queue->dead_letters().read({}, take).text(), "");
  return names;
}

std::vector<std::string> SpooledQueue::segment_paths() {
  std::vector<std::string> paths;
  const auto ids = list_segments(files, options.spool.directory);
  for (const std::uint64_t id : *ids) paths.push_back(segment_path(options.spool.directory, id));
  return paths;
}

}  // namespace rqlite::queue
