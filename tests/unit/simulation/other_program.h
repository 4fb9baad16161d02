#pragma once

#include <string>

struct sqlite3;

namespace rqlite::simulation {

// Another program that has opened the database file of a member, and reads from it.
class OtherProgram {
 public:
  OtherProgram(const std::string& path, const char* vfs);
  ~OtherProgram();
  OtherProgram(const OtherProgram&) = delete;
  OtherProgram& operator=(const OtherProgram&) = delete;

 private:
  sqlite3* database_ = nullptr;
};

}  // namespace rqlite::simulation
