// What the machine does for each kind of command::Task.

#include <algorithm>
#include <utility>
#include <variant>

#include "storage/command/command.h"
#include "storage/replica/apply/machine.h"

namespace rqlite::replica {
namespace {

// Makes one visitor of a lambda for each kind of task. No lambda takes `auto`, so that the compiler
// finds every place that has to handle a new kind.
template <typename... Cases>
struct ForEachKind : Cases... {
  using Cases::operator()...;
};
template <typename... Cases>
ForEachKind(Cases...) -> ForEachKind<Cases...>;

}  // namespace

Machine::TaskTraits Machine::traits_of(const command::Task& task) {
  return std::visit(
      ForEachKind{
          [](std::monostate) { return TaskTraits(); },
          [](const command::Replacement&) {
            return TaskTraits{.begins_round = true, .may_write = true};
          },
          [](const command::Piece&) { return TaskTraits{.begins_round = true}; },
          [](const command::LevelRaise&) { return TaskTraits{.begins_round = true}; },
          [](const command::ScrubStep&) { return TaskTraits(); },
          [](command::HistoryErasure) { return TaskTraits(); },
          [](const command::TimeZoneChange&) { return TaskTraits{.begins_round = true}; },
          [](command::Keep) { return TaskTraits(); },
      },
      task);
}

Status Machine::change_files() {
  const auto only_once = [this](Status status) {
    if (status.ok()) round_.task = {};  // the rest of the round may be tried again
    return status;
  };
  return std::visit(
      ForEachKind{
          [](std::monostate) { return Status(); },
          [&](const command::Replacement& file) { return only_once(replace_database(file)); },
          [&](const command::Piece& piece) { return only_once(take_piece(piece)); },
          [this](const command::LevelRaise& raise) { return prepare_for_level(raise.level); },
          [](const command::ScrubStep&) { return Status(); },
          [](command::HistoryErasure) { return Status(); },
          [](const command::TimeZoneChange&) { return Status(); },
          [](command::Keep) { return Status(); },
      },
      round_.task);
}

void Machine::finish_task() {
  std::visit(ForEachKind{
                 [](std::monostate) {},
                 [](const command::Replacement&) {},  // done by change_files()
                 [](const command::Piece&) {},        // done by change_files()
                 [](command::Keep) {},                // done by refusal_of()
                 [this](const command::LevelRaise& raise) {
                   // A new level may bring another SQLite.
                   if (raise.level > now_.state.level) last_change_ = now_.index.value();
                   now_.state.level = std::max(now_.state.level, raise.level);
                   if (now_.state.secret.empty()) now_.state.secret = raise.secret;
                   if (raise.level == command::kFourthLevel) {
                     outcomes_.members_changed(known_nodes(now_.state));
                   }
                   if (options_.on_members) options_.on_members(now_);
                 },
                 [this](const command::TimeZoneChange& change) {
                   now_.state.time_zone = change.zone;
                   writer_.set_time_zone(change.zone);
                   if (options_.on_members) options_.on_members(now_);
                 },
                 [this](const command::ScrubStep& step) {
                   if (options_.on_scrub_step) options_.on_scrub_step(now_.index, step);
                 },
                 [this](command::HistoryErasure) {
                   now_.state.history_erased_at = now_.index;
                   if (command::erasure_covers_outcomes(now_.state.level)) {
                     outcomes_.drop_rows(known_nodes(now_.state));
                   }
                   // History begins again at a snapshot.
                   snapshotter_.request([](const snapshot::Snapshotter::Outcome&) {});
                 },
             },
             std::exchange(round_.task, {}));
}

Status Machine::prepare_for_level(std::uint32_t level) {
  const bool changes_like =
      command::like_matches_blobs(level) && !command::like_matches_blobs(now_.state.level);
  return changes_like ? writer_.recompute_like_results() : Status();
}

Status Machine::take_piece(const command::Piece& piece) {
  const Result<bool> taken = incoming_.take(piece, round_.entries.front().term);
  if (!taken.ok()) return taken.error();
  if (!*taken) round_.refusal = "it does not go on with what came before";
  return {};
}

Status Machine::replace_database(const command::Replacement& replacement) {
  const bool is_awaited = replacement.is_awaited;
  const raft::Term term = round_.entries.front().term;
  if (is_awaited && !now_.state.awaits_backup) {
    round_.refusal = "the cluster has its data already";
    if (incoming_.is_whole(replacement, term)) incoming_.drop();
  } else if (is_awaited && replacement.bytes == 0) {
    round_.got_backup = true;
  } else if (incoming_.is_whole(replacement, term) || now_.state.members.size() <= 1) {
    // Every member has a file that came through the log. Any other file exists only on the
    // proposer.
    RETURN_IF_ERROR(replace_database_by(replacement));
    round_.got_backup = now_.state.awaits_backup;
  } else {
    round_.refusal = "the cluster has other members now, which do not have the file";
  }
  return {};
}

Status Machine::replace_database_by(const command::Replacement& replacement) {
  snapshot::AppliedState after = now_;
  after.index = round_.entries.front().index;
  after.term = round_.entries.front().term;
  after.last_change = after.index;
  after.state.incoming.reset();
  after.state.awaits_backup = false;
  if (!replacement.origin.empty()) after.state.restored = {replacement.origin, after.index};
  // The new database lacks what the requests did, so clients may send them again. A restored backup
  // brings the keys of its own requests.
  if (command::load_forgets_keys(now_.state.level) &&
      !outcomes_.replace_keys(replacement.keys, after.index)) {
    return dedup::unknown_outcomes();
  }
  set_aside_.leaves(replacement.file);
  // It has no changed rows. Without this note, a member that crashes now would miss some.
  if (options_.changes != nullptr) RETURN_IF_ERROR(options_.changes->add({}, after.index));
  if (observer_ != nullptr) observer_->before_load(round_.appended_at);
  RETURN_IF_ERROR(snapshotter_.replace_database(after, replacement));
  now_.state.restored = after.state.restored;
  last_change_ = after.index.value();
  incoming_.drop();
  return {};
}

}  // namespace rqlite::replica
