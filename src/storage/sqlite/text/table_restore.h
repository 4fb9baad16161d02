#pragma once

#include <string>

#include "common/base/result.h"

namespace rqlite::sqlite {

// SQL text that replaces the table `table`, with its indexes and triggers, by the one in the SQLite
// file at `path`. It is one transaction with foreign keys off, so it changes no other table.
//
// Only reads that file, and ignores its WAL. Fails unless the file has such a table, and SQLite can
// read all of it. Blocks.
Result<std::string> text_to_restore_table(const std::string& path, const std::string& table);

}  // namespace rqlite::sqlite
