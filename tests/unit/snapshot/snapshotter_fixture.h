#pragma once

#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

#include "fakes/machine_fixture.h"
#include "fakes/sim_file_system.h"

namespace rqlite::snapshot {

using replica::MachineOnDisk;
using replica::TestEntry;

inline TestEntry insert_row(int i) {
  return {{{"INSERT INTO t(v, b) VALUES(" + std::to_string(i) + ", hex(randomblob(700)))"}}};
}

inline const TestEntry kCreate = {
    {{"CREATE TABLE t(id INTEGER PRIMARY KEY, v, b, at DEFAULT CURRENT_TIMESTAMP)"}}};

// All snapshots use both steps, unless a test says otherwise.
inline MachineOnDisk::Options in_two_steps() {
  MachineOnDisk::Options options;
  options.snapshots.held_bytes_max = 0;
  return options;
}

class SnapshotterTest : public ::testing::Test {
 protected:
  // The content of a database that applied the same entries without a crash.
  static std::string expected(const std::vector<TestEntry>& entries) {
    SimFileSystem files;
    MachineOnDisk machine(files, {});
    EXPECT_TRUE(machine.open().ok());
    for (const TestEntry& entry : entries) EXPECT_TRUE(machine.apply(entry).ok());
    return machine.dump();
  }

  std::uint64_t wal_bytes() {
    auto file = files_.open("/data/db.sqlite-wal", FileSystem::Open::kReadOnly);
    return file.ok() ? *(*file)->size() : 0;
  }

  SimFileSystem files_;
};

}  // namespace rqlite::snapshot
