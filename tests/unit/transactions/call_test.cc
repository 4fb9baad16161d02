#include "services/transactions/call.h"

#include <gtest/gtest.h>

#include "transactions/hosted_machine.h"

namespace rqlite::transactions {
namespace {

TEST(CallTest, NameTellsHostAndIsNeverTheSame) {
  EXPECT_EQ(host_in(make_name(raft::RaftId(7))), raft::RaftId(7));
  EXPECT_NE(make_name(raft::RaftId(7)), make_name(raft::RaftId(7)));
  EXPECT_EQ(host_in("7"), std::nullopt);
}

TEST(CallTest, CallSurvivesEncoding) {
  const Call sent{.begin = {execution::Level::kStrong, true, true, {-4, 2, false}},
                  .user = "ann",
                  .sender = {"Ann", "limits"},
                  .number = 0,
                  .request = request_of({"SELECT 1"}),
                  .timeout = Nanos(5),
                  .end = Call::End::kCommit,
                  .key = "k"};
  const Call got = decode_call(encode(sent)).value_or(Call());
  EXPECT_EQ(got.begin.level, sent.begin.level);
  EXPECT_TRUE(got.begin.reads_only && got.begin.native);
  EXPECT_EQ(got.begin.session, sent.begin.session);
  EXPECT_EQ(got.sender, sent.sender);
  EXPECT_EQ(std::tie(got.user, got.number, got.request, got.timeout, got.end, got.key),
            std::tie(sent.user, sent.number, sent.request, sent.timeout, sent.end, sent.key));
}

TEST(CallTest, CallWithoutSenderHasOnlyFieldsThatEarlierReleasesKnow) {
  const Bytes encoded = encode(Call{.user = "ann", .request = request_of({"SELECT 1"})});
  for (protozero::pbf_reader reader(encoded); reader.next(); reader.skip()) {
    EXPECT_LE(reader.tag(), 10);
  }
}

TEST(CallTest, CallWithUnknownFieldOrTwoRequestsIsRefused) {
  EXPECT_FALSE(decode_call(encode(Call()) + "\x78\x01"));
  EXPECT_FALSE(decode_call(encode(Call{.request = request_of({"a"}) + request_of({"b"})})));
}

TEST(CallTest, ReplySurvivesEncoding) {
  Reply sent{State::kConflict, "why", "name", {}, raft::Index(9), 2, Stored::kYes};
  sent.result.statements.emplace_back().error = "failed";
  const Reply got = decode_reply(encode(std::move(sent))).value_or(Reply());
  EXPECT_EQ(got.state, State::kConflict);
  EXPECT_EQ(got.why + got.name + values_in(got.result), "whynamefailed");
  EXPECT_EQ(got.index, raft::Index(9));
  EXPECT_EQ(got.savepoints, 2);
  EXPECT_EQ(got.stored, Stored::kYes);
}

}  // namespace
}  // namespace rqlite::transactions
