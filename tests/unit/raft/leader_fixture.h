#pragma once

#include <gtest/gtest.h>

#include <cstdint>

#include "raft/driver_fixture.h"
#include "storage/raft/driver.h"

namespace rqlite::raft {

// The leader of three members; the test plays the other two.
class LeaderFixture : public ::testing::Test, protected DriverFixture {
 protected:
  void begin() {
    voters = {1, 2, 3};
    ASSERT_TRUE(start().ok());
    lead();
    acknowledge(2);
    ASSERT_TRUE(round().ok());
  }
  [[nodiscard]] std::uint64_t term() const { return driver->status().term.value(); }

  // `peer` rejects the last append sent to it, because its log ends before `index`.
  void refuse(std::uint64_t peer, std::uint64_t index) {
    PeerMessage refusal = from(peer, PeerMessage::Type::kAppendResponse, term());
    refusal.reject = true;
    refusal.reject_hint = Index(index);
    for (const FakeTransport::Sent& each : transport.of(PeerMessage::Type::kAppend)) {
      if (each.to == RaftId(peer)) refusal.index = each.message.index;
    }
    deliver(refusal);
  }
};

}  // namespace rqlite::raft
