// The functions that the C files of this folder add to SQLite. Their comments are at their
// definitions. sqlite.c includes this header, too, so the compiler compares the two.
#pragma once

#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

struct RqliteGaps;
struct RqliteMeter;
struct RqlitePending;
struct sqlite3;
struct sqlite3_context;
struct sqlite3_stmt;

// Fields of SQLite's connection that the server reads several times for each statement. Calls of
// SQLite's functions for them would slow down a bulk write.
struct RqliteFields {
  const unsigned char* is_autocommit;
  const long long* last_insert_rowid;
  const long long* changes;
  const long long* total_changes;
};

// sqlite.c
void rqlite_guard_allocations(void* self, int (*permits)(void*, size_t), size_t from_bytes);
void rqlite_read_triggers(int reads);
int rqlite_take_out_of_memory(void);
int rqlite_has_deferred_violations(struct sqlite3* database);
int rqlite_has_orphans(struct sqlite3* database);
unsigned long rqlite_wal_frames(struct sqlite3* database);
unsigned long rqlite_take_unreported_frames(struct sqlite3* database);
long long rqlite_wal_database_bytes(struct sqlite3* database);
long long rqlite_free_page_bytes(struct sqlite3* database);
void rqlite_enlarge_cache(struct sqlite3* database, int kib);
int rqlite_dirty_pages(struct sqlite3* database, int* pages_max);
int rqlite_is_open_elsewhere(struct sqlite3* database);
signed char* rqlite_next_auto_vacuum(struct sqlite3* database);
unsigned int rqlite_commits(struct sqlite3* database);
int rqlite_has_short_steps(struct sqlite3_stmt* statement);
int rqlite_set_journal(struct sqlite3_stmt* statement, int keeps);
int rqlite_has_loop(struct sqlite3_stmt* statement);
long long rqlite_new_schema_version(struct sqlite3_stmt* statement);
int rqlite_begins_to_write(struct sqlite3_stmt* statement);
void rqlite_parameter_names(struct sqlite3_stmt* statement, void (*visit)(void*, int, const char*),
                            void* visitor);
int rqlite_ended_with_fail(struct sqlite3_stmt* statement);
int rqlite_hides_history(const struct sqlite3* database);
void rqlite_hide_history(struct sqlite3* database, int hidden);
void rqlite_let_like_match_blobs(struct sqlite3* database, int matches);
void rqlite_set_foreign_keys_of_reader(struct sqlite3* database, int on);
void rqlite_forget_interrupt(struct sqlite3* database);
int rqlite_has_temporary_database(struct sqlite3* database);
long long rqlite_temporary_bytes(struct sqlite3* database);
unsigned long long rqlite_schema_stamp(struct sqlite3* database);
struct RqliteFields rqlite_fields(struct sqlite3* database);
void rqlite_set_changes(struct sqlite3* database, long long changes);
const char* rqlite_provider_of(struct sqlite3* database, const char* table, const char* schema);
void rqlite_set_rowid_source(void* source, long long (*choose)(void*, const char*, long long),
                             void (*note_taken)(void*, const char*, long long),
                             void (*note_inserted)(void*, const char*, long long));
long long rqlite_rows_to_drop(struct sqlite3_stmt* statement, const char* first_table);
int rqlite_keeps_changes(struct sqlite3_stmt* statement);
int rqlite_savepoint_action(struct sqlite3_stmt* statement);
int rqlite_savepoints(struct sqlite3* database);
const char* rqlite_changed_column(struct sqlite3* database, int column);
int rqlite_changed_table_has_rowid(struct sqlite3* database);
void rqlite_randomness_for_sqlite(int size, void* to);

// alter_column.c
void rqlite_allow_alter_column(struct sqlite3* database, int allowed);

// derived_state.c
void rqlite_forget_outdated_state(struct sqlite3* db);
void rqlite_hide_known_views(struct sqlite3* db, int hides);

// file_check.c
void rqlite_begin_file_check(struct sqlite3* db);
void rqlite_forget_index(struct sqlite3* db, const char* name);
const char* rqlite_malformed_own_table(struct sqlite3* db);

// grammar.c
long long rqlite_next_token(const char* text, int* kind, int* other_kind);
int rqlite_parse_token(unsigned short* states, int size, int capacity, int kind);

// late_pragma.c
enum RqliteLatePragma { kRqliteIgnoreLatePragma, kRqliteHonorLatePragma, kRqliteAssumeLatePragma };
void rqlite_treat_late_pragma(struct sqlite3* db, enum RqliteLatePragma treatment);

// local_reads.c
void rqlite_set_local_read(struct sqlite3* db, int is_local);

// meter.c
int64_t rqlite_gap_bytes(const struct RqliteGaps* gaps, int64_t row_bytes);
void rqlite_begin_statement(struct sqlite3* db, int may_begin_transaction);
int64_t rqlite_disk_bytes_left(const struct RqliteMeter* meter);
struct RqliteMeter* rqlite_meter(struct sqlite3* database);

// pending_commits.c
int rqlite_hold_commits(struct sqlite3* database, struct RqlitePending* pending, int goes_on);
int rqlite_publish_commits(struct sqlite3* database);
void rqlite_set_undo_point(struct RqlitePending* pending);
int rqlite_undo_commits(struct sqlite3* database);
uint32_t rqlite_pending_frames(struct sqlite3* database, int after_undo_point);
void rqlite_written_pages(struct sqlite3* database, void (*visit)(void*, uint32_t), void* visitor);
int rqlite_wal_page_bytes(struct sqlite3* database);
int rqlite_compact_wal(struct sqlite3* database, uint32_t frames, uint32_t obsolete_min);

// rights.c
struct RqliteName {
  const char* text;
  int bytes;  // 0: there is no name
};
// `name` must outlive the connection's statements.
int rqlite_add_current_user(struct sqlite3* database, struct RqliteName* name);
void rqlite_ask_for_rights(struct sqlite3* db, int rights);
int rqlite_authorizes_own_text(struct sqlite3* db);
int rqlite_authorizes_key_action(struct sqlite3* db);
int rqlite_knows_table(struct sqlite3* db, const char* name, const char* schema);
int rqlite_authorizes_shadow_table(struct sqlite3* db, const char* name);
void rqlite_virtual_row_hook(struct sqlite3* db,
                             void (*hook)(void*, int operation, const char* table));
int rqlite_changes_own_row(struct sqlite3* db);

// taken_ids.c
void rqlite_id_hook(struct sqlite3* database, void* listener,
                    void (*on_taken)(void*, const char*, long long),
                    void (*on_lost_name)(void*, const char*));

// wal_lock.c
int rqlite_lock_wal(struct sqlite3* database);
void rqlite_unlock_wal(struct sqlite3* database);
void rqlite_restart_wal(struct sqlite3* database);
int rqlite_compact_published(struct sqlite3* database, uint32_t frames, uint32_t obsolete_min);
int rqlite_keep_others_out(struct sqlite3* database, int keeps);

// added_functions.c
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
