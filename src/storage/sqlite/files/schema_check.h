#pragma once

#include <string>

struct sqlite3;

namespace rqlite::sqlite {

// Looks for a row of the main schema that only PRAGMA writable_schema can make, and that SQLite
// reads without an error. Later statements would lose a table, or leave a schema that cannot be
// read.
//
// Sets `fault` to a message about the first one, if there is one. Returns SQLite's result code.
int find_edited_row(sqlite3* database, std::string& fault);

}  // namespace rqlite::sqlite
