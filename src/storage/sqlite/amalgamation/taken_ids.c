// Reports the INTEGER PRIMARY KEYs that rows of the main database take, for
// src/storage/sqlite/changes/taken_ids.h. sqlite.c includes this file twice: before SQLite's source for the
// declarations, and after it.
//
// A row takes an id when it is inserted, or when an UPDATE changes its id. A REPLACE that names an id in
// use means the row that has it, as an UPDATE does, and takes none.
#ifndef SQLITE_VERSION

struct sqlite3;
struct sqlite3_value;
struct Table;
struct VdbeCursor;

struct RqliteIdHook {
  void *listener;  // null: there is none
  void (*on_taken)(void *listener, const char *table, long long id);
  void (*on_lost_name)(void *listener, const char *table);
};

// The first and the last row that a cursor has deleted since it inserted one. REPLACE deletes the row with
// the same id either before or after all that have one of the new row's unique values.
struct RqliteDeletedId {
  int exists;
  long long first;
  long long last;
};

static void note_inserted_id(struct sqlite3 *, struct VdbeCursor *, const struct Table *, long long id);
static void note_deleted_id(struct sqlite3 *, struct VdbeCursor *, const struct Table *,
                            const struct sqlite3_value *new_id);
static void note_lost_name(struct sqlite3 *, const char *table);

#else

void rqlite_id_hook(sqlite3 *database, void *listener, void (*on_taken)(void *, const char *, long long),
                    void (*on_lost_name)(void *, const char *)) {
  database->idHook = (struct RqliteIdHook){listener, on_taken, on_lost_name};
}

// A virtual table writes to its shadow tables when it likes, and not always within the same request.
static int reports_ids(const sqlite3 *database, const VdbeCursor *cursor, const Table *table) {
  return database->idHook.listener != nullptr && cursor->iDb == 0 && table->iPKey >= 0 &&
         (table->tabFlags & TF_Shadow) == 0;
}

// Only REPLACE deletes and inserts with one cursor: each statement of a trigger opens its own.
static void note_inserted_id(sqlite3 *database, VdbeCursor *cursor, const Table *table, long long id) {
  if (!reports_ids(database, cursor, table)) return;
  const int replaces = cursor->deleted.exists && (cursor->deleted.first == id || cursor->deleted.last == id);
  cursor->deleted.exists = 0;
  if (!replaces) database->idHook.on_taken(database->idHook.listener, table->zName, id);
}

// `new_id` is null unless this is the first half of an UPDATE.
static void note_deleted_id(sqlite3 *database, VdbeCursor *cursor, const Table *table, const Mem *new_id) {
  if (!reports_ids(database, cursor, table)) return;
  if (new_id == nullptr) {
    if (!cursor->deleted.exists) cursor->deleted.first = cursor->movetoTarget;
    cursor->deleted.exists = 1;
    cursor->deleted.last = cursor->movetoTarget;
  } else if (new_id->u.i != cursor->movetoTarget) {
    database->idHook.on_taken(database->idHook.listener, table->zName, new_id->u.i);
  }
}

// The table is dropped or renamed, so any other one can get its name.
static void note_lost_name(sqlite3 *database, const char *table) {
  if (database->idHook.listener != nullptr) database->idHook.on_lost_name(database->idHook.listener, table);
}

#endif
