#include <gtest/gtest.h>

#include "cluster/peer/raft_transport.h"
#include "raft/peer_message.h"

namespace rqlite::peer {
namespace {

// A message of `term` with an entry of this size, which follows the one at `before`.
Bytes entry(std::uint64_t term, std::uint64_t before, std::size_t bytes = 1 << 20) {
  raft::PeerMessage message;
  message.type = raft::PeerMessage::Type::kAppend;
  message.from = raft::RaftId(1);
  message.to = raft::RaftId(2);
  message.term = raft::Term(term);
  message.index = raft::Index(before);
  message.log_term = raft::Term(1);
  raft::LogEntry entry;
  entry.index = raft::Index(before + 1);
  entry.term = raft::Term(term);
  entry.data = Bytes(bytes, 'x');
  message.entries.push_back(entry);
  return raft::encode_message(message);
}

TEST(LargeEntriesTest, CopyOfEntryInTransitIsNotSent) {
  LargeEntries large;
  EXPECT_TRUE(large.note(entry(2, 7), true));
  EXPECT_FALSE(large.note(entry(2, 7), true));
  EXPECT_FALSE(large.note(entry(2, 7), true));
  EXPECT_TRUE(large.note(entry(2, 8), true));
  EXPECT_FALSE(large.note(entry(2, 8), true));
}

TEST(LargeEntriesTest, EntryIsSentAgainOnceItHasLeft) {
  LargeEntries large;
  EXPECT_TRUE(large.note(entry(2, 7), false));
  EXPECT_TRUE(large.note(entry(2, 7), false));
}

TEST(LargeEntriesTest, EntryOfOtherTermIsSent) {
  LargeEntries large;
  EXPECT_TRUE(large.note(entry(2, 7), true));
  EXPECT_TRUE(large.note(entry(3, 7), true));
}

TEST(LargeEntriesTest, SmallEntriesAreAlwaysSent) {
  LargeEntries large;
  for (int i = 0; i < 2; i++) EXPECT_TRUE(large.note(entry(2, 7, 1000), true));
}

}  // namespace
}  // namespace rqlite::peer
