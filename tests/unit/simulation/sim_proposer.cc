#include "simulation/sim_proposer.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>

#include "common/base/disk_space.h"
#include "simulation/sim_node.h"
#include "storage/command/command.h"
#include "storage/command/request.h"
#include "storage/replica/propose/write_proposal.h"

namespace rqlite::simulation {
namespace {

Bytes encode_again(const command::Command& entry) {
  const auto encode = [&entry]<typename Task>(const Task& task) {
    if constexpr (std::is_same_v<Task, std::monostate>) {
      Bytes batch;
      for (const BytesView request : entry.requests) command::append_request(batch, request);
      return replica::DeferredWrite{{}, entry.place, entry.origin, nullptr}.encode(std::move(batch),
                                                                                   entry.header);
    } else {
      return command::encode_command(task, entry.header);
    }
  };
  return std::visit(encode, entry.task);
}

}  // namespace

SimProposer::SimProposer(SimNode& node, SimWorld& world, SimFileSystem& files)
    : node_(node),
      world_(world),
      files_(files),
      proposer_(
          *this, node.database().view(), [this](std::string_view) { return user_limit_; },
          world.clock, /*foreign_keys=*/false) {}

void SimProposer::write(replica::DeferredWrite write, const sqlite::Budget& budget) {
  if (!node_.runs()) return;
  if (write.origin) {
    const bool has_timeout = !world_.waits.is_fault_free() && world_.random.chance(0.1);
    const Nanos timeout = std::chrono::seconds(has_timeout ? 60 : 0);
    return proposer_.write_request(std::move(write.batch), {write.origin, timeout},
                                   watch(*write.origin, std::move(write.callback)));
  }
  next_budget_ = budget;
  proposer_.write(std::move(write.batch), write.place, std::move(write.callback));
  next_budget_ = {};
}

std::unique_ptr<replica::WriteCallback> SimProposer::watch(
    const command::Origin& origin, std::unique_ptr<replica::WriteCallback> callback) {
  std::uint64_t& answered_below = world_.answered_below[{origin.member, origin.epoch}];
  answered_below = std::max(answered_below, origin.answered_below);
  const auto is_current = [this, origin, term = node_.status().term] {
    const auto next = world_.answered_below.upper_bound({origin.member, origin.epoch});
    const bool has_restarted =
        next != world_.answered_below.end() && next->first.first == origin.member;
    return node_.leads() && node_.status().term == term && !has_restarted &&
           node_.database().view().membership().contains(raft::RaftId(origin.member));
  };
  const bool is_in_time = answered_below <= origin.number && is_current();
  return replica::on_outcome([=, this,
                              callback = std::move(callback)](Result<replica::Applied> outcome) {
    if (outcome.ok()) return callback->applied(outcome->index, std::move(outcome->results));
    const Status& why = outcome.error();
    if (why.code() == Code::kDiskFull) world_.figures.does_not_fit++;
    if (is_in_time && why.text().starts_with("a forwarded write came too late") && is_current()) {
      world_.checker.fail(fmt::format("a later write has dropped the forwarded write {} of {}",
                                      origin.number, origin.member));
    }
    callback->failed(why);
  });
}

void SimProposer::cancel_open_write() {
  // The tellers know no such end of a commit.
  const auto match = [](raft::Index, BytesView request) {
    return !command::RequestReader(request).flags().replayed;
  };
  if (proposer_.long_writes().cancel(match, [](const Status&) {})) world_.figures.cancelled++;
}

void SimProposer::lower_limits(command::Command& entry) {
  Random& random = world_.random;
  command::Header& header = entry.header;
  // The disk is in memory.
  header.budget.disk_bytes = std::min<std::uint64_t>(header.budget.disk_bytes, 10'000'000);
  const sqlite::Budget budget = std::exchange(next_budget_, {});
  if (budget != sqlite::Budget()) header.budget = budget;
  // Rows with longer numbers need more than the least of these.
  if (header.is_tentative && !header.spare_bytes && random.chance(0.1))
    header.budget.disk_bytes = 60 + random.below(80);
  const bool is_insert = entry.place || entry.origin;
  if (header.first_steps != 0 && random.chance(is_insert ? 0.05 : 0.4))
    header.first_steps = 1 + random.below(is_insert ? 200 : 2000);
}

void SimProposer::propose(Bytes command, std::unique_ptr<replica::WriteCallback> callback) {
  if (!node_.runs()) return;
  std::optional<command::Command> entry = command::decode_command(command);
  CHECK(entry.has_value());
  entry->header.seed = world_.checker.proposes();
  if (entry->header.is_open) {
    world_.figures.open_entries++;
    world_.waits.note_long_write();
  }
  if (!entry->requests.empty()) lower_limits(*entry);
  node_.driver().propose(
      std::make_unique<replica::WriteProposal>(encode_again(*entry), std::move(callback)));
}

void SimProposer::propose_change(raft::ChangeKind kind, raft::RaftId id, Bytes context,
                                 std::unique_ptr<replica::WriteCallback> callback,
                                 replica::WriteGate::Hold /*hold*/) {
  if (!node_.runs()) return;
  node_.driver().propose_change(
      kind, id, context, std::make_unique<replica::WriteProposal>(Bytes(), std::move(callback)));
}

void SimProposer::run_between(replica::Applier::Job job) {
  if (node_.runs()) node_.database().run_between(std::move(job));
}

Status SimProposer::stalled() { return node_.runs() ? node_.database().stalled() : Status(); }

replica::Resources SimProposer::measure() {
  replica::Resources now{.write_timeout = std::chrono::seconds(1),
                         .steps_per_second = 5'000'000,
                         .memory_bytes = 3'000'000,
                         .free_bytes = is_short_of_space_ ? 17'300'000U : 1'000'000'000U,
                         .database_bytes = 100'000,
                         .growth = node_.database().growth(),
                         .captures_changes = world_.captures_changes};
  if (node_.has_full_disk()) now.free_bytes = DiskSpace(files_, "/data").free_bytes();
  // Another program takes the disk for a moment.
  if (is_short_of_space_ && !world_.waits.is_fault_free() && world_.random.chance(0.03))
    now.free_bytes = 0;
  return now;
}

std::int64_t SimProposer::growth() { return node_.database().growth(); }

bool SimProposer::is_majority_full() { return node_.is_majority_full(); }

std::uint64_t SimProposer::majority_free_bytes() {
  return node_.runs() ? node_.driver().majority_free_bytes() : UINT64_MAX;
}

}  // namespace rqlite::simulation
