#include "simulation/sim_waits.h"

#include <fmt/format.h>

#include <algorithm>

namespace rqlite::simulation {
namespace {

std::uint64_t ms_max_of(SimWaits::Kind kind) {
  switch (kind) {
    case SimWaits::Kind::kRead:
      return SimWaits::kReadMsMax;
    case SimWaits::Kind::kPlainWrite:
      return SimWaits::kPlainWriteMsMax;
    case SimWaits::Kind::kQueuedWrite:
      return SimWaits::kQueuedWriteMsMax;
  }
  return 0;
}

}  // namespace

const char* SimWaits::name_of(Kind kind) {
  switch (kind) {
    case Kind::kRead:
      return "read";
    case Kind::kPlainWrite:
      return "plain write";
    case Kind::kQueuedWrite:
      return "queued write";
  }
  return "";
}

std::uint64_t SimWaits::begin(Kind kind) {
  if (!is_fault_free_ || (kind == Kind::kRead && now_ms_ < pause_ends_ms_)) return 0;
  const std::uint64_t since_ms = std::max({now_ms_, long_write_ends_ms_, pause_ends_ms_});
  waits_.emplace(++last_ticket_, Wait{kind, since_ms});
  return last_ticket_;
}

void SimWaits::end(std::uint64_t ticket, const Status& outcome) {
  const auto ended = waits_.extract(ticket);
  if (!ended) return;
  const Wait& wait = ended.mapped();
  longest_ms_[wait.kind] = std::max(longest_ms_[wait.kind], length_ms(wait));
  if (outcome.ok()) return;
  checker_.fail(
      fmt::format("without any fault, a {} fails: {}", name_of(wait.kind), outcome.text()));
}

void SimWaits::note_long_write() {
  long_write_ends_ms_ = now_ms_ + kLongWriteMs;
  for (auto& [ticket, wait] : waits_) wait.since_ms += kLongWriteMs;
}

void SimWaits::note_pause(std::uint64_t ms) {
  if (ms < kLongPauseMs) return;
  pause_ends_ms_ = std::max(pause_ends_ms_, now_ms_ + ms);
  std::erase_if(waits_, [](const auto& each) { return each.second.kind == Kind::kRead; });
  for (auto& [ticket, wait] : waits_) wait.since_ms = std::max(wait.since_ms, pause_ends_ms_);
}

std::uint64_t SimWaits::length_ms(const Wait& wait) const {
  return now_ms_ - std::min(now_ms_, wait.since_ms);
}

bool SimWaits::any_write_waits() const {
  return std::ranges::any_of(waits_,
                             [](const auto& each) { return each.second.kind != Kind::kRead; });
}

void SimWaits::check() {
  for (const auto& [ticket, wait] : waits_) {
    if (length_ms(wait) <= ms_max_of(wait.kind)) continue;
    return checker_.fail(fmt::format("without any fault, a {} waits for more than {} ms",
                                     name_of(wait.kind), ms_max_of(wait.kind)));
  }
}

}  // namespace rqlite::simulation
