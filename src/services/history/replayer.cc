#include "services/history/replayer.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/base/log.h"
#include "storage/command/release.h"
#include "storage/dedup/packed_keys.h"

namespace rqlite::history {
namespace {

constexpr std::size_t kReplayBatchBytes = 1 << 20;
constexpr std::uint64_t kReplayCacheBytes = 32 << 20;
constexpr std::uint64_t kReplayWalBytes = 64 << 20;
constexpr std::uint64_t kDifferencesLogged = 10;

// The tables may differ: a cached statement remembers those of a trigger that is gone. So may the
// rows of a failed request, some of which depend on its group.
bool is_same_effect(const execution::RequestEffect& one, const execution::RequestEffect& other) {
  return one.error == other.error &&
         (one.error != 0 || (one.rows == other.rows && one.last_rowid == other.last_rowid));
}

std::string describe_effect(const execution::RequestEffect& effect) {
  if (effect.error != 0) return fmt::format("error {}", effect.error);
  return fmt::format("{} rows and last rowid {}", effect.rows, effect.last_rowid);
}

}  // namespace

Replayer::Options Replayer::Options::without_added_extensions(const Engine& recorded) const {
  Options fewer = *this;
  fewer.engine.extensions.clear();
  fewer.connection.extensions.clear();
  for (std::size_t i = 0; i < engine.extensions.size(); i++) {
    const std::string hash = engine.extensions[i].substr(0, engine.extensions[i].find(' '));
    const auto is_same = [&](const std::string& each) { return each.starts_with(hash); };
    if (std::ranges::none_of(recorded.extensions, is_same)) continue;
    fewer.engine.extensions.push_back(engine.extensions[i]);
    fewer.connection.extensions.push_back(connection.extensions.at(i));
  }
  return fewer.engine.can_replay(recorded).ok() ? fewer : *this;
}

Replayer::Replayer(const Base& base, Options options)
    : options_(std::move(options)),
      point_{base.index + 1, 0},
      has_new_like_results_(command::like_matches_blobs(base.level)),
      checkpoint_vfs_(options_.connection.base_vfs) {
  set_recorded_by(base.engine);
}

Result<std::unique_ptr<Replayer>> Replayer::open(const std::string& path, const Base& base,
                                                 Options options) {
  options.connection.foreign_keys = base.engine.foreign_keys;
  std::unique_ptr<Replayer> made(new Replayer(base, std::move(options)));
  auto writer = execution::Writer::open({.path = path, .connection = made->options_.connection},
                                        base.session);
  if (!writer.ok()) return writer.error();
  made->writer_ = std::move(*writer);
  // It also keeps the WAL's index in place while the writer's connection is replaced.
  auto checkpointer = sqlite::Connection::open_writer(path, made->checkpoint_vfs_, false);
  if (!checkpointer.ok()) return checkpointer.error();
  made->checkpointer_ = std::move(*checkpointer);
  const Result<std::uint64_t> page_bytes = made->checkpointer_->page_bytes();
  if (!page_bytes.ok()) return page_bytes.error();
  made->page_bytes_ = *page_bytes;
  made->groups_ = std::make_unique<execution::GroupApply>(
      *made->writer_, made->sessions_,
      execution::GroupApply::Options{.purpose = execution::Purpose::kHistory,
                                     .keeps_keys = made->options_.keeps_keys});
  return made;
}

Status Replayer::begin_with_keys(BytesView packed) {
  if (sessions_.replace_keys(packed, {})) return {};
  return invalid("the idempotency keys of the backup are malformed");
}

Bytes Replayer::packed_keys() { return dedup::pack_keys(sessions_.keys().records()); }

void Replayer::set_recorded_by(const Engine& engine) {
  can_replay_ = options_.engine.can_replay(engine);
}

Status Replayer::add(const Entry& entry, Point until, Progress& progress) {
  const std::uint64_t index = entry.header.index;
  if (index < point_.index || index > until.index) return {};
  const auto all = static_cast<std::uint32_t>(entry.requests.size());
  const std::uint32_t begin = index == point_.index ? point_.requests : 0;
  const std::uint32_t end = index == until.index ? std::min(all, until.requests) : all;
  if (begin >= end) return {};
  if (!options_.inexact) RETURN_IF_ERROR(can_replay_);
  if (entry.header.level > command::kLevelMax) {
    return invalid(
        command::needs_later_release(fmt::format("write {}", index), entry.header.level, ""));
  }
  // The members did this when they raised the level, which is not recorded.
  if (command::like_matches_blobs(entry.header.level) &&
      !std::exchange(has_new_like_results_, true)) {
    RETURN_IF_ERROR(run(progress));
    RETURN_IF_ERROR(writer_->recompute_like_results());
  }
  if (entry.time_zone != writer_->time_zone()) RETURN_IF_ERROR(run(progress));
  writer_->set_time_zone(entry.time_zone);
  execution::GroupApply::Work& work = work_.emplace_back();
  work.command.header = entry.header;
  // Another SQLite may need more steps for what has succeeded. What has failed may be endless.
  if (!can_replay_.ok() &&
      std::ranges::all_of(entry.effects, [](const auto& each) { return each.error == 0; })) {
    work.command.header.budget.steps = 0;
  }
  work.continues = begin > 0;
  for (std::uint32_t i = begin; i < end; i++) {
    if (!entry.effects[i].has_run) continue;
    work.command.requests.emplace_back(requests_.emplace_back(entry.requests[i]));
    expected_.push_back({{index, all == 1 ? 0 : i + 1}, entry.effects[i]});
    bytes_ += entry.requests[i].size() + sizeof(Expected);
    writes_++;
  }
  point_ = end == all ? Point{index + 1, 0} : Point{index, end};
  if (bytes_ < kReplayBatchBytes) return {};
  RETURN_IF_ERROR(run(progress));
  if (writer_->connection().wal_position().frames * page_bytes_ < kReplayWalBytes) return {};
  return checkpointer_->checkpoint_passive().status();
}

Status Replayer::finish(Progress& progress) {
  RETURN_IF_ERROR(run(progress));
  writer_->connection().enlarge_cache(0);
  return checkpointer_->checkpoint_passive().status();
}

Status Replayer::run(Progress& progress) {
  if (work_.empty()) return {};
  const Progress::Interruptible interruptible(progress, [this] { writer_->running().interrupt(); });
  writer_->connection().enlarge_cache(kReplayCacheBytes);
  groups_->start(std::exchange(work_, {}), /*with_effects=*/true);
  const Status status = groups_->run();
  RETURN_IF_ERROR(progress.check());
  RETURN_IF_ERROR(status);
  RETURN_IF_ERROR(compare(groups_->take()));
  requests_.clear();
  expected_.clear();
  bytes_ = 0;
  return sqlite::status_of(writer_->connection().end_stray_read(), "replay");
}

Status Replayer::compare(const std::vector<execution::GroupApply::Work>& done) {
  auto next = expected_.begin();
  for (const execution::GroupApply::Work& work : done) {
    for (const execution::RequestEffect& effect : work.effects) {
      const Expected& expected = *next++;
      if (is_same_effect(effect, expected.effect)) continue;
      const std::string text =
          fmt::format("write {} gave {}, but its replay gives {}", expected.id.to_string(),
                      describe_effect(expected.effect), describe_effect(effect));
      if (!options_.inexact) return invalid(text + ". Use 'inexact' to go on anyway");
      if (++differences_ > kDifferencesLogged) continue;
      warn("history", "{}{}", text,
           differences_ == kDifferencesLogged ? ". Further differences are not logged" : "");
    }
  }
  return {};
}

}  // namespace rqlite::history
