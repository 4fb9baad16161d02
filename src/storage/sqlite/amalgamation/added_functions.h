// What ../functions/ needs from the inside of SQLite. C and C++ share this header.
#pragma once

#ifdef __cplusplus
extern "C" {
#endif

struct sqlite3;
struct sqlite3_context;

int rqlite_has_function(struct sqlite3* database, const char* name);
int rqlite_has_module(struct sqlite3* database, const char* name);
// Makes the next statement read the schema again.
void rqlite_forget_schema(struct sqlite3* database);

// The bits of `kind`, as SQLite defines them.
enum { kRqliteDiscretePercentile = 1, kRqlitePercentileOfHundred = 2 };
int rqlite_add_percentile(struct sqlite3* database, const char* name, int arguments, int kind);

// Both are about a table of the main database, and return null if it has no such column.
const char* rqlite_declared_type(struct sqlite3* database, const char* table, const char* column);
// A name of its rowid, or else the only column of its primary key.
const char* rqlite_single_key(struct sqlite3* database, const char* table);

// During a call whose result INSERT or UPDATE stores as the first column of an index: the declared
// type of the column that is the call's first argument. Null during any other call.
const char* rqlite_indexed_type(struct sqlite3_context* call);
// The text of the statement that makes the call; may be null.
const char* rqlite_calling_sql(struct sqlite3_context* call);

#ifdef __cplusplus
}
#endif
