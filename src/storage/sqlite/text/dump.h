#pragma once

#include <span>
#include <string>

#include "common/base/status.h"
#include "storage/sqlite/connection.h"
#include "storage/sqlite/text/sql_writer.h"

namespace rqlite::sqlite {

inline constexpr std::string_view kDumpStart = "PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\n";
inline constexpr std::string_view kUnreadableRows = "-- rows that cannot be read: ";

// Writes the main database as SQL text that creates an equal database when run in an empty one.
// `tables` limits it to the tables and views with these names, in any case, with their indexes and
// triggers; kInvalid for an unknown name. Tables without INTEGER PRIMARY KEY get new rowids.
//
//   PRAGMA foreign_keys=OFF;
//   BEGIN TRANSACTION;
//   each table, by name in binary order: its CREATE TABLE text as written, then its rows in storage
//     order: INSERT INTO "name" VALUES(v,v,...);
//     For sqlite_sequence the first line is DELETE FROM "sqlite_sequence"; and for sqlite_stat1
//     ANALYZE "sqlite_master"; because these cannot be created. Other sqlite_ tables are omitted.
//   indexes, triggers and views, in schema order
//   COMMIT;
//
// Exceptions, where that text could not be run:
// - sqlite_sequence exists only once a table with AUTOINCREMENT was created. It comes after all
//   ordinary tables if no such table precedes it, and is omitted if none is dumped.
// - If a CREATE text ends in a comment, its `;` is placed outside of the comment.
// - Virtual tables come after the others, because they may be based on ordinary ones. Rows are
//   INSERT INTO "name"(rowid,"a","b") VALUES(...); because others refer to them by rowid. Shadow
//   tables are omitted, because the module fills them again from the rows. An index of external
//   content gets only the rows that it has now, and an FTS5 table also its settings. Read-only
//   modules get no rows, and an unreadable one gets a comment that begins with kUnreadableRows.
// - A contentless full-text table has no rows to index again. So each of its shadow tables gets
//   DELETE FROM "name"; and its rows. Only a load can run these: see shell_dump.h.
//
// SQLite runs no statement longer than a gigabyte, so a row with a blob of half that size can be
// written here, but not run.
//
// Memory: the names and texts of the schema, one row, and SqlWriter::kPieceBytes. Consistency: one
// read transaction, which has ended when this returns. Failure: returns the first error of `sink`
// or of SQLite, and kUnavailable if interrupted. Text that was not passed to `sink` by then is
// dropped. Precondition: connection.is_autocommit().
Status write_dump(Connection& connection, std::span<const std::string> tables,
                  const TextSink& sink);

}  // namespace rqlite::sqlite
