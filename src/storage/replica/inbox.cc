#include "storage/replica/inbox.h"

#include <algorithm>
#include <array>
#include <memory>
#include <optional>
#include <utility>

#include "common/base/check.h"
#include "storage/raft/message.h"
#include "storage/replica/apply/applier.h"
#include "storage/snapshot/snapshot_record.h"

namespace rqlite::replica {

void Inbox::deliver(raft::RaftId from, Bytes message) {
  hear(from, message);
  parts_.consensus.deliver(std::move(message));
}

void Inbox::hear(raft::RaftId from, BytesView message) {
  parts_.view.heard_from(from);
  if (parts_.view.is_leader()) return;
  const std::optional<raft::MessageContent> content = raft::peek_message(message);
  // Only leaders send these.
  if (!content || !(content->is_append || content->is_heartbeat || content->snapshot)) return;
  const raft::Index commit = content->snapshot ? content->snapshot->index
                                               : std::max(content->commit, content->leader_commit);
  const TimePoint now = parts_.clock.now();
  parts_.staleness.heard(commit, parts_.applied.value(), now);
  if (content->is_heartbeat) parts_.staleness.heard_of_log(content->commit, commit, now);
}

void Inbox::install(snapshot::ReceivedSnapshot received, BytesView message,
                    std::function<void(bool)> done) {
  const snapshot::SnapshotRecord& record = received.record;
  Bytes with_content = raft::with_snapshot(
      message, {record.index, record.term, record.conf_state, encode_snapshot_record(record)});
  begin_with(
      std::move(received),
      [with_content = std::move(with_content)](raft::Term) { return with_content; },
      std::move(done));
}

void Inbox::begin_with(snapshot::ReceivedSnapshot received, Consensus::MakeMessage make,
                       std::function<void(bool)> done) {
  const std::array files{received.file, received.incoming};
  // Both callbacks run on the Raft thread without other work in between, so concurrent snapshots
  // cannot replace each other in expect(). After the store has closed, the applier is gone: only
  // the second one runs, and must not use it.
  auto taken = std::make_shared<bool>(false);
  parts_.consensus.step_now(
      [this, taken, received = std::move(received), make = std::move(make)](raft::Term now) {
        CHECK(!parts_.applier.expect(received));
        *taken = true;
        return make(now);
      },
      [this, taken, files, done = std::move(done)] {
        // If the core ignored the message, it has not called restore(), and the snapshot is still
        // here.
        const bool begun = *taken && !parts_.applier.expect(std::nullopt);
        for (const auto& each : files) {
          if (each) parts_.set_aside.settled(each->file);
        }
        done(begun);
      });
}

}  // namespace rqlite::replica
