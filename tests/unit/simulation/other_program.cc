#include "simulation/other_program.h"

#include <sqlite3.h>

namespace rqlite::simulation {

OtherProgram::OtherProgram(const std::string& path, const char* vfs) {
  const int opened = sqlite3_open_v2(path.c_str(), &database_, SQLITE_OPEN_READWRITE, vfs);
  if (opened != SQLITE_OK) return;  // there is no database yet
  // A member's locks keep other processes from moving the WAL into the database, but this is none.
  sqlite3_db_config(database_, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, nullptr);
  sqlite3_exec(database_, "BEGIN; SELECT count(*) FROM sqlite_schema", nullptr, nullptr, nullptr);
}

OtherProgram::~OtherProgram() { sqlite3_close(database_); }

}  // namespace rqlite::simulation
