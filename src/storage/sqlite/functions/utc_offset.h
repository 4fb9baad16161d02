#pragma once

struct sqlite3;

namespace rqlite::sqlite {

// Adds the function utc_offset(unix_seconds, zone), and returns SQLite's code. Its results come
// from this machine's zone files, so a connection that writes must not have it.
int add_utc_offset(sqlite3* database);

}  // namespace rqlite::sqlite
