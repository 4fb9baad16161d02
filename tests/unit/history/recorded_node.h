#pragma once

#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "fakes/machine_fixture.h"
#include "services/history/listing.h"
#include "services/history/past_state.h"
#include "services/history/recorder.h"

namespace rqlite::history {

inline replica::TestEntry sql_entry(const std::string& sql) { return {{.sql = {sql}}}; }

// A state machine with history on a simulated disk. It remembers its log, and its content after
// each entry.
struct RecordedNode {
  Status start() {
    stop();
    recorder = std::make_unique<Recorder>(options, files, clock);
    machine_options.observer = recorder.get();
    machine = std::make_unique<replica::MachineOnDisk>(files, machine_options);
    RETURN_IF_ERROR(machine->open());
    if (has_quorum) RETURN_IF_ERROR(catch_up(log.size()));
    if (!log.empty()) return {};
    RETURN_IF_ERROR(apply(replica::level_rises(command::kFourthLevel)));
    return machine->snapshot();
  }
  // Applies the first `entries` of the log.
  Status catch_up(std::size_t entries) {
    while (machine->index() < entries) RETURN_IF_ERROR(machine->apply(log[machine->index()]));
    return {};
  }
  void stop() {
    machine.reset();
    recorder.reset();
  }

  Status apply(const replica::TestEntry& entry) {
    log.push_back(entry);
    RETURN_IF_ERROR(machine->apply(entry));
    contents[index()] = machine->dump();
    return {};
  }
  // Returns the write's index.
  std::uint64_t write(const std::string& sql) {
    EXPECT_EQ(apply(sql_entry(sql)).text(), "");
    EXPECT_TRUE(machine->results.at(0).at(0).ok()) << replica::text_of(machine->results[0]);
    return index();
  }
  void snapshot() const { EXPECT_EQ(machine->snapshot().text(), ""); }
  [[nodiscard]] std::uint64_t index() const { return machine->index() + 1; }

  Result<std::unique_ptr<PastState>> open(Source& source, Point point) {
    return PastState::open(
        source, point, "/data/scratch/past",
        {.connection = {.base_vfs = vfs.name()}, .engine = options.engine, .inexact = inexact},
        progress);
  }
  // The content, or the error.
  std::string past(Source& source, Point point) {
    const auto state = open(source, point);
    return state.ok() ? replica::dump_database((*state)->path(), vfs.name()) : state.error().text();
  }
  std::string past(std::uint64_t after) { return past(*recorder, {after + 1, 0}); }
  // Compares each state that history claims to have. Returns their number.
  std::size_t check_all(Source& source) {
    const Result<Catalog> catalog = source.catalog();
    std::size_t checked = 0;
    for (const auto& [at, content] : contents) {
      if (!catalog.ok() || !catalog->interval_of({at + 1, 0}).ok()) continue;
      EXPECT_EQ(past(source, {at + 1, 0}), content) << "after entry " << at;
      checked++;
    }
    return checked;
  }
  std::size_t check_all() { return check_all(*recorder); }
  Page list(const Filter& filter = {}) {
    return *list_writes(*recorder->catalog(), filter, progress);
  }

  SimFileSystem files;
  SimVfs vfs{files};
  FakeClock clock;
  Progress progress;
  bool inexact = false;
  bool has_quorum = true;  // false: a start does not apply the log
  Recorder::Options options{
      .directory = "/data", .engine = {"v1", "3.55", {}}, .retention = Recorder::kDefaultRetention};
  replica::MachineOnDisk::Options machine_options;
  std::unique_ptr<Recorder> recorder;
  std::unique_ptr<replica::MachineOnDisk> machine;
  std::vector<replica::TestEntry> log;
  std::map<std::uint64_t, std::string> contents;
};

// With the table `t`, of 40 pages.
class RecordedNodeTest : public testing::Test, protected RecordedNode {
 protected:
  static constexpr const char* kFill =
      "CREATE TABLE t(id INTEGER PRIMARY KEY, v); WITH RECURSIVE n(i) AS (VALUES(1) UNION ALL "
      "SELECT i + 1 FROM n LIMIT 40) INSERT INTO t SELECT i, hex(randomblob(1500)) FROM n";
  static constexpr const char* kRewrite = "UPDATE t SET v = hex(randomblob(1500))";

  void SetUp() override {
    ASSERT_EQ(start().text(), "");
    write(kFill);
    next_interval();
  }
  void next_interval() {
    clock.advance(std::chrono::hours(6));
    snapshot();
  }
  void restart() { ASSERT_EQ(start().text(), ""); }
};

}  // namespace rqlite::history
