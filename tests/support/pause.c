// An SQLite extension with which a test decides when a statement ends; see pause.py.
#include <sqlite3ext.h>
#include <unistd.h>

SQLITE_EXTENSION_INIT1

// wait_while_exists(path): returns NULL once there is no such file.
static void wait_while_exists(sqlite3_context* context, int count, sqlite3_value** arguments) {
  (void)context;
  (void)count;
  const char* path = (const char*)sqlite3_value_text(arguments[0]);
  while (access(path, F_OK) == 0) sqlite3_sleep(2);
}

int sqlite3_extension_init(sqlite3* database, char** error, const sqlite3_api_routines* api) {
  (void)error;
  SQLITE_EXTENSION_INIT2(api);
  return sqlite3_create_function(database, "wait_while_exists", 1, SQLITE_UTF8, NULL,
                                 wait_while_exists, nullptr, nullptr);
}
