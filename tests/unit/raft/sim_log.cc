#include "raft/sim_log.h"

#include <fmt/format.h>

#include <utility>
#include <vector>

namespace rqlite::raft {
namespace {

// Passes entries on to a core and records them.
class ToBuilderAndChecker final : public LogReplay {
 public:
  explicit ToBuilderAndChecker(Core::Builder& builder) : builder_(builder) {}
  void entry(const EntryView& entry) override {
    builder_.entry(entry);
    collected.entry(entry);
  }
  void restart() override {
    builder_.restart();
    collected.restart();
  }
  CollectReplay collected;

 private:
  Core::Builder& builder_;
};

}  // namespace

Core::Options sim_core_options(RaftId id, Random& random) {
  Core::Options options;
  options.id = id;
  options.election_ticks = 6;
  options.campaign_ticks = 9;
  options.lease_ticks = 3;
  options.timeout_seed = random.next();
  options.inflight_messages_max = 8;
  options.log_level = LogLevel::kError;
  return options;
}

Result<SimLog> SimLog::open(const Core::Options& core, const SegmentLog::Options& log,
                            const Snapshot& snapshot, FileSystem& files, Executor& executor,
                            LogModel& model, RaftChecker& checker) {
  Core::Builder builder(core, snapshot);
  ToBuilderAndChecker replay(builder);
  RecoveredLog recovered;
  Result<std::unique_ptr<SegmentLog>> opened =
      SegmentLog::open(files, executor, log, snapshot, replay, recovered);
  if (!opened.ok()) return opened.error();
  SimLog made;
  made.log = std::move(*opened);
  made.was_torn = !recovered.torn.empty();

  LogContent& found = replay.collected.content;
  found.forget_up_to(snapshot.index);
  found.hard_state = recovered.hard_state.value_or(HardState{});
  found.before = snapshot.index;
  found.before_term = snapshot.term;
  if (const std::string complaint = model.complaint(snapshot, found); !complaint.empty()) {
    checker.fail(
        fmt::format("the log of {} is not what it must be: {}", core.id.value(), complaint));
  }
  LogContent behind;
  behind.before = found.before;
  behind.before_term = found.before_term;
  std::vector<EntryView> entries;
  for (const LogEntry& entry : found.entries) entries.push_back(entry.view());
  checker.writes(core.id, false, behind, entries);
  model.adopt(found);
  made.watched = std::make_unique<WatchedLog>(core.id, *made.log, model, checker);
  made.core = builder.start(found.hard_state);
  return made;
}

void SimLog::close() {
  core.reset();
  watched.reset();
  log.reset();
}

}  // namespace rqlite::raft
