#include "storage/replica/recovery/last_write_before.h"

#include <gtest/gtest.h>

#include <vector>

namespace rqlite::replica {
namespace {

using raft::EntryKind;
using raft::EntryView;
using raft::Index;

class NoReplay final : public raft::LogReplay {
 public:
  void entry(const EntryView& /*entry*/) override { entries++; }
  void restart() override {}
  int entries = 0;
};

EntryView write_at(std::uint64_t index) {
  return {Index(index), raft::Term(1), EntryKind::kNormal, "data"};
}
EntryView empty_at(std::uint64_t index) {
  return {Index(index), raft::Term(1), EntryKind::kNormal, ""};
}

std::uint64_t found_before(std::uint64_t snapshot, const std::vector<EntryView>& entries) {
  NoReplay next;
  LastWriteBefore replay(Index(snapshot), next);
  for (const EntryView& each : entries) replay.entry(each);
  EXPECT_EQ(next.entries, static_cast<int>(entries.size()));
  return replay.found().value();
}

TEST(LastWriteBeforeTest, SkipsWhatChangesNothing) {
  const EntryView change{Index(4), raft::Term(1), EntryKind::kChange, "a member"};
  EXPECT_EQ(found_before(5, {empty_at(2), write_at(3), change, empty_at(5), write_at(6)}), 3u);
  EXPECT_EQ(found_before(3, {empty_at(2), empty_at(3)}), 1u) << "nobody has written yet";
  EXPECT_EQ(found_before(1, {empty_at(2)}), 1u);
}

TEST(LastWriteBeforeTest, ClaimsWhatTheLogNoLongerHas) {
  EXPECT_EQ(found_before(9, {}), 9u);
  EXPECT_EQ(found_before(9, {write_at(3), empty_at(4)}), 9u) << "the snapshot came from elsewhere";
  EXPECT_EQ(found_before(9, {empty_at(8), empty_at(9)}), 8u);
  EXPECT_EQ(found_before(9, {write_at(3), empty_at(7), empty_at(8), empty_at(9)}), 7u);
}

}  // namespace
}  // namespace rqlite::replica
