// Fields of SQLite's connection that the server reads several times for each statement. Calls of
// SQLite's functions for them would slow down a bulk write. C and C++ share this header.
#pragma once

struct RqliteFields {
  const unsigned char* is_autocommit;
  const long long* last_insert_rowid;
  const long long* changes;
  const long long* total_changes;
};
