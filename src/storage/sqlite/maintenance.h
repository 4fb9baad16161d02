#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/base/file_system.h"
#include "common/base/result.h"
#include "common/base/status.h"
#include "storage/sqlite/connection.h"

namespace rqlite::sqlite {

// A vacuumed copy of what the read-only `connection` sees now, in rollback-journal mode and not
// synced. It is created at `path` and has no name afterwards, so it is freed when it is closed,
// however this process ends. kDiskFull: no space for it. Precondition: is_autocommit().
Result<std::unique_ptr<File>> vacuumed_copy(Connection& connection, FileSystem& files,
                                            const std::string& path);

// Sets the directory for SQLite's temporary files, such as the copy that VACUUM makes. It applies
// to the whole process, so call this once, before opening the first connection. If SQLite cannot
// create files there, it uses the system's usual directories.
void keep_temporary_files_in(const std::string& directory);

// Returns the ANALYZE statements that would update the planner's statistics: for what has none, and
// for tables whose size has changed tenfold. A new index leaves those of its table's other indexes
// alone, because they may be exact, and the caller only takes a sample. Changes nothing and reads
// little. `connection` must be a writer, because SQLite starts a write transaction first.
//
// Do not use `PRAGMA optimize` itself: what it does depends on the connection, so members would get
// different statistics and different query plans.
Result<std::vector<std::string>> wanted_analyses(Connection& connection);

// The version of the SQLite library in use, such as "3.40.1".
std::string library_version();

// The version with its source, such as "3.55.0 (2026-06-01, 0a1b2c3d4e)".
std::string library_source();

// The options that SQLite was compiled with, sorted.
std::vector<std::string> compile_options();

// Statistics and settings of a connection and its database, for operators.
struct Figures {
  // Both by name; sorted.
  std::vector<std::pair<std::string, std::int64_t>> memory;
  std::vector<std::pair<std::string, std::string>> settings;
};

Figures read_figures(Connection& connection);

}  // namespace rqlite::sqlite
