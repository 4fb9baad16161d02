#pragma once

#include <string>
#include <vector>

#include "common/base/file_system.h"
#include "common/base/status.h"
#include "storage/sqlite/error.h"

struct sqlite3;

namespace rqlite::sqlite {

// Checks that the file at `path` is a complete shared library. The system's loader detects most
// other errors, but a truncated file crashes the process.
Status check_shared_library(FileSystem& files, const std::string& path);

// Paths of shared libraries with SQL functions, collations and virtual tables, in loading order.
using Extensions = std::vector<std::string>;

// Loads all extensions into `database`. The error says which one cannot be loaded, and why. The SQL
// function load_extension() stays disabled.
Error load_extensions(sqlite3* database, const Extensions& extensions);

// Closes `database`. All statements except those of extensions must be finalized.
void close_with_extensions(sqlite3* database);

// The file names without their directory.
std::vector<std::string> names_of(const Extensions& extensions);

}  // namespace rqlite::sqlite
