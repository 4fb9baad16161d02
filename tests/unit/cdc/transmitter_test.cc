#include "services/cdc/transmitter.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "fakes/captured_log.h"
#include "fakes/fake_clock.h"
#include "fakes/sim_file_system.h"

namespace rqlite::cdc {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

class FakeReceiver final : public Receiver {
 public:
  Status send(const Bytes& body) override {
    if (body.size() > bytes_max) {
      refused++;
      return {Code::kTooLarge, "HTTP request failed with status 413"};
    }
    if (failures > 0) {
      failures--;
      return {Code::kUnavailable, "HTTP request failed with status 500"};
    }
    bodies.push_back(body);
    return {};
  }
  int failures = 0;
  std::size_t bytes_max = SIZE_MAX;  // of a request
  int refused = 0;                   // larger ones
  std::vector<Bytes> bodies;
};

class FakeMembers final : public OtherMembers {
 public:
  void announce(const Progress& progress) override {
    announced.push_back(progress.delivered.value());
    settled = progress.settled.value();
  }
  Answers ask(const Position& sent) override {
    asked.push_back(sent.index.value());
    return answers;
  }
  std::vector<std::uint64_t> announced;
  std::uint64_t settled = 0;  // the last one
  std::vector<std::uint64_t> asked;
  Answers answers;
};

class TransmitterTest : public ::testing::Test {
 protected:
  TransmitterTest() {
    queue_ = *ChangeQueue::open({.directory = "/cdc"}, files_, clock_);
    config_.endpoint = "http://u:secret@h/";
    config_.batch_size = 2;
    start();
  }
  void start() {
    transmitter_.emplace(config_, "n1",
                         Transmitter::Dependencies{*queue_, receiver_, members_, clock_});
    transmitter_->set_cluster_id("c");
  }

  void add(std::uint64_t index, std::size_t bytes = 0) {
    const Bytes rows = R"({"n":)" + std::to_string(index) + Bytes(bytes, ' ') + "}";
    ASSERT_TRUE(queue_->add({{raft::Index(index), rows}}, raft::Index(index)).ok());
  }
  // Runs for `time`, or until nothing is due. Returns the indexes that arrived, with "|" between
  // requests.
  std::string run(Nanos time = 0s, bool leads = true) {
    const TimePoint end = clock_.now() + time;
    receiver_.bodies.clear();
    for (TimePoint due = transmitter_->run(leads); due <= end; due = transmitter_->run(leads)) {
      if (due > clock_.now()) clock_.advance(due - clock_.now());
    }
    if (end > clock_.now()) clock_.advance(end - clock_.now());
    std::string indexes;
    for (const Bytes& body : receiver_.bodies) {
      if (!indexes.empty()) indexes += "|";
      for (std::size_t at = 0; (at = body.find("\"index\":", at)) != Bytes::npos;) {
        at += 8;
        indexes += " " + body.substr(at, body.find(',', at) - at);
      }
    }
    return indexes;
  }

  SimFileSystem files_;
  FakeClock clock_;
  Config config_;
  std::unique_ptr<ChangeQueue> queue_;
  FakeReceiver receiver_;
  FakeMembers members_;
  std::optional<Transmitter> transmitter_;
};

TEST_F(TransmitterTest, SendsWhatReceiversExpect) {
  config_.service_id = "prod-eu";
  start();
  add(7);
  add(8);
  EXPECT_EQ(run(), " 7 8");
  const std::string time = std::to_string(
      std::chrono::duration_cast<std::chrono::milliseconds>(clock_.wall_now().time_since_epoch())
          .count());
  EXPECT_EQ(receiver_.bodies.front(),
            R"({"service_id":"prod-eu","node_id":"n1","cluster_id":"c","payload":[)"
            R"({"index":7,"commit_timestamp":)" +
                time + R"(,"events":[{"n":7}]},{"index":8,"commit_timestamp":)" + time +
                R"(,"events":[{"n":8}]}]})");
}

TEST_F(TransmitterTest, WaitsForAFullBatchButNotForLong) {
  add(1);
  EXPECT_EQ(run(), "");
  EXPECT_EQ(transmitter_->wakes_at(), 2u);
  EXPECT_EQ(run(199ms), "");
  EXPECT_EQ(run(1ms), " 1");
  add(2);
  add(3);
  add(4);
  EXPECT_EQ(run(), " 2 3");
}

TEST_F(TransmitterTest, OnlyTheLeaderSends) {
  add(1);
  add(2);
  EXPECT_EQ(run(1min, false), "");
  EXPECT_EQ(run(), " 1 2");
}

TEST_F(TransmitterTest, RepeatsUntilTheReceiverAccepts) {
  add(1);
  add(2);
  add(3);
  add(4);
  receiver_.failures = 3;
  EXPECT_EQ(run(2999ms), "");
  EXPECT_EQ(run(1ms), " 1 2| 3 4");
  EXPECT_EQ(transmitter_->counters().failed, 3u);
}

TEST_F(TransmitterTest, ComplainsOnceAMinuteWithoutThePassword) {
  add(1);
  add(2);
  receiver_.failures = 1000;
  CapturedLog log;
  run(125s);
  const std::string line =
      "http://u:xxxxx@h/ has not accepted changes for a minute; they remain queued on disk: HTTP "
      "request failed with status 500";
  EXPECT_THAT(log.lines(), ElementsAre(line, line));
}

TEST_F(TransmitterTest, SendsLessAtOnceIfARequestIsTooLarge) {
  config_.batch_size = 10;
  start();
  receiver_.bytes_max = 1000;
  for (std::uint64_t index = 1; index <= 8; index++) add(index, 300);
  EXPECT_EQ(run(400ms), " 1 2| 3 4| 5 6| 7 8");
  EXPECT_EQ(receiver_.refused, 2);
  // From time to time it tries whether the limit is still there.
  receiver_.bytes_max = SIZE_MAX;
  for (std::uint64_t index = 11; index <= 14; index++) add(index, 299);
  run(1min);
  for (std::uint64_t index = 21; index <= 28; index++) add(index, 299);
  EXPECT_EQ(run(200ms), " 21 22| 23 24 25 26| 27 28");
}

TEST_F(TransmitterTest, SendsAnEntryInPartsOnlyIfItMust) {
  const Bytes rows = R"({"op":"a"},{"op":"b"},{"op":"c"},{"op":"d"})";
  add(6);
  ASSERT_TRUE(queue_
                  ->add({{raft::Index(7), rows.substr(0, 21), 0, true},
                         {raft::Index(7), rows.substr(22), 2, false}},
                        raft::Index(7))
                  .ok());
  EXPECT_EQ(run(), " 6 7");
  EXPECT_THAT(receiver_.bodies.back(), HasSubstr("\"events\":[" + rows + "]}]}"));

  receiver_.bytes_max = 147;
  ASSERT_TRUE(queue_->add({{raft::Index(8), rows}}, raft::Index(8)).ok());
  add(9);
  add(10);
  EXPECT_EQ(run(1s), " 8| 8| 9| 10");
  EXPECT_THAT(receiver_.bodies[0],
              HasSubstr(R"("continues":true,"events":[{"op":"a"},{"op":"b"}]}]})"));
  EXPECT_THAT(receiver_.bodies[1],
              HasSubstr(R"("first_event":2,"events":[{"op":"c"},{"op":"d"}]}]})"));
  EXPECT_EQ(queue_->state().delivered, raft::Index(10));
}

TEST_F(TransmitterTest, ANewLeaderSendsAnUnfinishedEntryAgain) {
  receiver_.bytes_max = 147;
  const Bytes rows = R"({"op":"a"},{"op":"b"},{"op":")" + Bytes(100, 'c') + "\"}";
  ASSERT_TRUE(queue_->add({{raft::Index(8), rows}}, raft::Index(8)).ok());
  CapturedLog log;
  EXPECT_EQ(run(5s), " 8");
  run(0s, false);
  receiver_.bytes_max = SIZE_MAX;
  run(5s);
  EXPECT_THAT(receiver_.bodies.front(), HasSubstr(R"("events":[{"op":"a"})"));
}

TEST_F(TransmitterTest, NamesAChangeThatIsTooLargeByItself) {
  receiver_.bytes_max = 1000;
  add(1);
  add(2, 2000);
  add(3);
  add(4);
  CapturedLog log;
  EXPECT_EQ(run(90s), " 1");
  const auto line = HasSubstr("a row of entry 2 is too large for http://u:xxxxx@h/");
  EXPECT_THAT(log.lines(), ElementsAre(line, line));
  receiver_.bytes_max = 3000;
  EXPECT_EQ(run(1s), " 2| 3 4");
}

TEST_F(TransmitterTest, GivesUpAfterConfiguredRetries) {
  config_.retries_max = 1;
  start();
  for (std::uint64_t index = 1; index <= 4; index++) add(index);
  receiver_.failures = 2;
  CapturedLog log;
  EXPECT_EQ(run(1s), " 3 4");
  EXPECT_THAT(log.lines(), ElementsAre("failed to send request to endpoint after 1 retries, last "
                                       "error: HTTP request failed with status 500"));
  EXPECT_EQ(queue_->state().delivered.value(), 4u) << "a later success passes them";
}

TEST_F(TransmitterTest, AnnouncesSentPosition) {
  EXPECT_EQ(run(3s), "");
  EXPECT_THAT(members_.announced, IsEmpty());
  add(1);
  add(2);
  run(2500ms);
  EXPECT_THAT(members_.announced, ElementsAre(2, 2));
}

TEST_F(TransmitterTest, AnnouncesEntriesWithoutChanges) {
  ASSERT_TRUE(queue_->add({}, raft::Index(9)).ok());
  run();
  EXPECT_EQ(members_.settled, 9u);
  add(10);
  add(11);
  ASSERT_TRUE(queue_->add({}, raft::Index(12)).ok());
  receiver_.failures = 1000;
  run(3s);
  EXPECT_EQ(members_.settled, 9u) << "two changes wait";
  receiver_.failures = 0;
  run(3s);
  EXPECT_EQ(members_.settled, 12u);
  EXPECT_EQ(members_.announced.back(), 11u);
}

TEST_F(TransmitterTest, NewVoterIsToldAtOnce) {
  ASSERT_TRUE(queue_->add({}, raft::Index(9)).ok());
  run();
  transmitter_->announce_soon();
  run();
  EXPECT_THAT(members_.announced, ElementsAre(0, 0));
}

TEST_F(TransmitterTest, NewLeaderContinuesAfterDeliveredChanges) {
  for (std::uint64_t index = 1; index <= 4; index++) add(index);
  queue_->deliver(raft::Index(2));
  EXPECT_EQ(run(), " 3 4");
}

TEST_F(TransmitterTest, MissingChangesAreFetchedFromOtherMembers) {
  add(3);
  ASSERT_TRUE(queue_->skip(raft::Index(9)).ok());
  add(10);
  members_.answers.changes = {
      {raft::Index(3), raft::Index(1), {}},
      {raft::Index(12),
       raft::Index(2),
       {{raft::Index(5), 0, "{}"}, {raft::Index(9), 0, "{}"}, {raft::Index(10), 0, "{}"}}}};
  EXPECT_EQ(run(200ms), " 3| 5 9");
  EXPECT_EQ(run(200ms), " 10");
  EXPECT_THAT(members_.asked, ElementsAre(3));
}

TEST_F(TransmitterTest, WaitsForMembersThatMayKnowMore) {
  ASSERT_TRUE(queue_->skip(raft::Index(9)).ok());
  add(10);
  add(11);
  members_.answers.all = false;
  CapturedLog log;
  EXPECT_EQ(run(4s), "");
  EXPECT_THAT(log.lines(), IsEmpty());
  EXPECT_EQ(run(70s), "");
  const auto notice = HasSubstr("those of the entries 1 to 9 may be only on a voter");
  EXPECT_THAT(log.lines(), ElementsAre(notice, notice));
  EXPECT_EQ(transmitter_->awaited(), Gap({}, raft::Index(9)));
  members_.answers.changes = {{raft::Index(20), raft::Index(9), {}}};
  EXPECT_EQ(run(1s), " 10 11") << "the receiver had all before";
  EXPECT_EQ(transmitter_->awaited(), std::nullopt);
}

TEST_F(TransmitterTest, AwaitsNobodyIfTheLastLeaderSaidThatNothingIsMissing) {
  ASSERT_TRUE(queue_->skip(raft::Index(9)).ok());
  add(10);
  add(11);
  queue_->settle(raft::Index(9));
  members_.answers.all = false;
  EXPECT_EQ(run(), " 10 11");
  EXPECT_THAT(members_.asked, IsEmpty());
}

TEST_F(TransmitterTest, ContinuesIfNoMemberHasChanges) {
  ASSERT_TRUE(queue_->skip(raft::Index(9)).ok());
  add(10);
  add(11);
  CapturedLog log;
  EXPECT_EQ(run(), " 10 11");
  EXPECT_EQ(log.lines().size(), 1u);
}

}  // namespace
}  // namespace rqlite::cdc
