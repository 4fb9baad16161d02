#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

#include "backup/fake_storage.h"
#include "fakes/fake_clock.h"
#include "fakes/sim_file_system.h"
#include "services/archive/archiver.h"
#include "services/archive/chain.h"
#include "services/backup/object_names.h"

namespace rqlite::archive {

using namespace std::chrono_literals;
using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

// A node's history. Its requests are any text.
class FakeHistory final : public history::Source {
 public:
  explicit FakeHistory(FakeClock& clock) : clock_(clock) { begin(1); }

  Result<history::Catalog> catalog() override {
    for (const history::Interval& each : intervals) {
      EXPECT_TRUE(files_.replace_file(each.path, contents[each.path]).ok());
    }
    return history::Catalog{&files_, intervals, nullptr};
  }

  [[nodiscard]] std::uint64_t last() const { return intervals.back().last; }
  [[nodiscard]] std::int64_t now() const { return unix_milliseconds_of(clock_.wall_now()); }
  void skip() { intervals.back().last++; }
  void write(const std::string& text, bool is_void = false) {
    clock_.advance(1s);
    history::Interval& open = intervals.back();
    history::WritesBlock block;
    const command::Header header{.unix_milliseconds = now(), .level = 5, .index = ++open.last};
    block.add(header, std::vector<BytesView>{text},
              std::vector<execution::RequestEffect>{{.has_run = true, .is_void = is_void}});
    if (!is_void) last_change = open.last;
    open.bytes = (contents[open.path] += *block.encode()).size();
  }
  void load() {
    clock_.advance(1s);
    intervals.back().end = {last() + 1, now(), snapshot::Lineage::kLoaded, last()};
    begin(last() + 1);
  }
  void erase() {
    begin(last() + 1);
    intervals.erase(intervals.begin(), intervals.end() - 1);
  }

  std::uint64_t last_change = 0;
  std::vector<history::Interval> intervals;
  std::map<std::string, Bytes> contents;

 private:
  void begin(std::uint64_t index) {
    history::Interval& open = intervals.emplace_back();
    open.path = "/" + std::to_string(index);
    open.base.index = open.last = last_change = index;
    open.base.digest = history::Digest::random(index << 1U);
    open.bytes = (contents[open.path] = history::encode_base(open.base)).size();
  }

  FakeClock& clock_;
  SimFileSystem files_;
};

class ArchiveFixture : public ::testing::Test {
 protected:
  ArchiveFixture() { elect(); }

  // Another node leads, with the same history.
  void elect(const backup::Encryption& encryption = {}) {
    history_.skip();
    leader_.emplace(encryption, Archiver::Dependencies{database_, history_, bucket_, clock_});
  }
  // A new cluster continues the backups.
  void start_cluster(const std::string& id) {
    database_.now.cluster = id;
    elect();
  }
  // Returns the name of the newest segment.
  std::string upload() {
    database_.now.index = history_.last_change;
    EXPECT_EQ(leader_->upload().text(), "");
    return storage_.objects.empty() ? "" : storage_.objects.rbegin()->first;
  }
  std::string archive(const std::string& text) {
    history_.write(text);
    return upload();
  }
  Object back_up(const std::string& content, const std::optional<backup::Version>& continued = {}) {
    const BackupState state{history_.last(), history_.now()};
    clock_.advance(1s);
    const std::string name = backup::with_stamp(bucket_.name(), clock_.wall_now());
    Object base = *leader_->add_base(state, name, "", continued);
    storage_.add(name, {state.index, database_.now.cluster}, content);
    leader_->on_backup(base, 0s);
    return base;
  }
  // A copy of the cluster archives `text`; this node does not have it.
  std::string archive_in_clone(const std::string& text) {
    FakeHistory clone(clock_);
    clone.intervals = history_.intervals;
    clone.contents = history_.contents;
    clone.skip();
    clone.write(text);
    EXPECT_EQ(Archiver({}, {database_, clone, bucket_, clock_}).upload().text(), "");
    return storage_.objects.rbegin()->first;
  }

  [[nodiscard]] Goal this_time() const { return {.unix_milliseconds = history_.now()}; }
  [[nodiscard]] Goal this_write() const {
    return {.point = history::Point{history_.last() + 1, 0}};
  }
  // The backup's content and the requests after it, or the error.
  std::string restored(const Goal& goal = {}) {
    const Result<Plan> plan = plan_restore(bucket_, config_, goal, "");
    if (!plan.ok()) return plan.error().text();
    std::string text = storage_.objects[plan->backup];
    if (!plan->base) return text;
    history::Progress progress;
    const Reader reader{{&storage_}, bucket_.name(), identities_, progress};
    const Status status =
        read_chain(reader, *plan, [&](const history::Entry& entry, const history::Engine&) {
          text += entry.requests.front();
          return Status();
        });
    return status.ok() ? text : status.text();
  }
  std::vector<std::string> warnings() { return plan_restore(bucket_, config_, {}, "")->warnings; }
  // Another cluster, which was restored from all that "c" has archived, stores its first backup.
  // "c" goes on.
  Object restore_as(const std::string& cluster, const std::string& content) {
    backup::FakeDatabase database;
    database.now.cluster = cluster;
    FakeHistory history(clock_);
    Archiver other({}, {database, history, bucket_, clock_});
    clock_.advance(1s);
    const std::string name = backup::with_stamp(bucket_.name(), clock_.wall_now());
    Object base = *other.add_base({1, history.now()}, name, "", backup::Version{forked_at(), "c"});
    storage_.add(name, {1, cluster}, content);
    return base;
  }
  std::uint64_t forked_at() { return fork_ = fork_ != 0 ? fork_ : leader_->last(); }

  FakeClock clock_;
  FakeHistory history_{clock_};
  backup::FakeDatabase database_;
  backup::FakeStorage storage_;
  const Bucket bucket_{storage_, "p/db"};
  backup::RestoreConfig config_{
      .place = backup::S3Config{.path = "p/db"}, .time = {}, .timestamp = true};
  backup::GetIdentities identities_ = backup::no_identity;
  std::optional<Archiver> leader_;

 private:
  std::uint64_t fork_ = 0;
};

}  // namespace rqlite::archive
