// The histories refuse SQLite's memory at random. These tests refuse each allocation in turn, on
// paths that are too short for chance to find.

#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <optional>

#include "fakes/sim_file_system.h"
#include "fakes/sim_vfs.h"
#include "simulation/sqlite_memory.h"
#include "storage/command/level.h"
#include "storage/execution/writer.h"

namespace rqlite::simulation {
namespace {

// Returns the error of the first step that fails. `writer` is null if that was the opening.
Status open_and_change_levels(const SimVfs& vfs, std::unique_ptr<execution::Writer>& writer) {
  auto opened =
      execution::Writer::open({.path = "/data/db", .connection = {.base_vfs = vfs.name()}}, {});
  if (!opened.ok()) return opened.error();
  writer = std::move(*opened);
  RETURN_IF_ERROR(writer->set_up_for({.level = command::kFifthLevel}));
  return writer->set_up_for({.level = command::kLevelMax});
}

TEST(OutOfMemoryTest, WriterHasAllFunctionsOfItsLevelOrNone) {
  SimFileSystem files;
  const SimVfs vfs(files);
  ASSERT_TRUE(files.make_directories("/data").ok());
  int failed_changes = 0;
  for (std::uint64_t allocations = 0;; allocations++) {
    SCOPED_TRACE(allocations);
    std::unique_ptr<execution::Writer> writer;
    limit_sqlite_memory(allocations);
    const Status status = open_and_change_levels(vfs, writer);
    limit_sqlite_memory(std::nullopt);
    if (!writer) continue;
    if (!status.ok()) {
      failed_changes++;
      EXPECT_EQ(writer->level(), command::kFifthLevel);
      EXPECT_EQ(writer->connection().execute("SELECT vector('[1]')").text,
                "no such function: vector");
      ASSERT_TRUE(writer->set_up_for({.level = command::kLevelMax}).ok());
    }
    constexpr const char* kUsesAllKinds =
        "SELECT median(value), vector('[1]') FROM generate_series(1, 3)";
    EXPECT_EQ(writer->connection().execute(kUsesAllKinds).text, "");
    if (status.ok()) break;
  }
  EXPECT_GT(failed_changes, 0);
}

// A member that took it for the statement's fault would store other rows than the rest.
TEST(OutOfMemoryTest, AddedFunctionsBlameTheMemberOrGiveTheRightResult) {
  SimFileSystem files;
  const SimVfs vfs(files);
  ASSERT_TRUE(files.make_directories("/data").ok());
  std::unique_ptr<execution::Writer> writer;
  ASSERT_TRUE(open_and_change_levels(vfs, writer).ok());
  // The table r fails a wrong result with an error of the statement.
  constexpr const char* kWork = R"(
      BEGIN;
      CREATE TABLE p(v F32_BLOB(2));
      CREATE INDEX near ON p(libsql_vector_idx(v, 'metric=l2'));
      INSERT INTO p SELECT vector(json_array(value, 1)) FROM generate_series(1, 9);
      CREATE TABLE r(is_right NOT NULL CHECK(is_right));
      INSERT INTO r SELECT group_concat(id) = '3,4' FROM vector_top_k('near', '[3.2,1]', 2);
      INSERT INTO r VALUES(vector_extract(vector64('[1,2]')) = '[1,2]'),
                          (vector_distance_l2('[0,3]', '[4,0]') = 5),
                          (vector_distance_cos('[0,3]', '[4,0]') = 1);
      INSERT INTO r SELECT median(value) = 200 FROM generate_series(1, 399);
      INSERT INTO r SELECT percentile(value, 100) OVER (ROWS 1 PRECEDING) = value
                    FROM generate_series(1, 3);)";
  for (std::uint64_t allocations = 0;; allocations++) {
    limit_sqlite_memory(allocations);
    const sqlite::Error error = writer->connection().execute(kWork);
    const bool had_enough = limit_sqlite_memory(std::nullopt) > 0;
    ASSERT_TRUE(error.ok() || (error.fault == sqlite::Fault::kStorage && !had_enough))
        << allocations << ": " << error.text;
    if (had_enough) break;
    ASSERT_TRUE(writer->connection().roll_back().ok());
    ASSERT_TRUE(writer->reconnect().ok());
  }
}

}  // namespace
}  // namespace rqlite::simulation
