#include "replica/space_check.h"

#include <algorithm>
#include <utility>

#include "command/request.h"
#include "execution/dry_run.h"
#include "replica/machine.h"

namespace rqlite::replica {
namespace {

// More than all members have in flight.
constexpr std::size_t kCheckedBatchesMax = 256;

Status check_request(Machine& machine, const command::Header& header, BytesView request,
                     const std::function<Status()>& ended) {
  if (machine.has_applied(request)) return {};
  const Result<execution::Writer*> writer = machine.writer().for_dry_runs();
  if (!writer.ok()) return writer.error();
  execution::DryRun dry_run(**writer);
  if (!dry_run.may_change_many_rows(request, header)) return {};
  const Status space = dry_run.check_space(request, header, [&] { return !ended().ok(); });
  RETURN_IF_ERROR(ended());
  return space;
}

}  // namespace

Status SpaceCheck::run(Machine& machine, const command::Header& header, const Resources& resources,
                       const std::optional<command::StreamPlace>& place, Bytes& batch,
                       const std::function<Status()>& ended) {
  const std::optional<command::Command> decoded = command::decode_command(batch);
  if (!decoded) return {};
  const std::vector<BytesView>& requests = decoded->requests;
  const auto before = std::ranges::find_if(checked_, [&](const Checked& each) {
    return each.place == place && each.refusals.size() == requests.size();
  });
  Refusals refusals = before == checked_.end() ? Refusals() : before->refusals;
  while (refusals.size() < requests.size()) {
    const Status space = check_request(machine, header, requests[refusals.size()], ended);
    const bool fails_alone = space.code() == Code::kDiskFull && place && !resources.is_disk_full();
    if (!space.ok() && !fails_alone) return space;
    refusals.push_back(space.ok() ? "" : "disk is full: the request needs more space than is free");
  }
  if (place && before == checked_.end()) {
    if (checked_.size() == kCheckedBatchesMax) checked_.pop_front();
    checked_.push_back({*place, refusals});
  }
  if (std::ranges::all_of(refusals, &std::string::empty)) return {};
  Bytes changed;
  for (std::size_t i = 0; i < requests.size(); i++) {
    if (refusals[i].empty()) {
      command::append_request(changed, requests[i]);
    } else {
      command::append_refused_request(changed, refusals[i]);
    }
  }
  batch = std::move(changed);
  return {};
}

}  // namespace rqlite::replica
