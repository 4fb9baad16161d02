#include "storage/sqlite/extensions.h"

#include <elf.h>
#include <fmt/format.h>
#include <sqlite3.h>

#include <cstdlib>
#include <cstring>
#include <limits>
#include <utility>

#include "common/base/log.h"

namespace rqlite::sqlite {
namespace {

Status bad(const std::string& path, const char* why) { return {Code::kFailed, path + ": " + why}; }

}  // namespace

Status check_shared_library(FileSystem& files, const std::string& path) {
  const Result<std::unique_ptr<File>> file = files.open(path, FileSystem::Open::kReadOnly);
  if (!file.ok()) return file.error();
  const Result<std::uint64_t> size = (*file)->size();
  if (!size.ok()) return size.error();

  Elf64_Ehdr header{};
  Result<std::size_t> read = (*file)->read(0, reinterpret_cast<char*>(&header), sizeof header);
  if (!read.ok()) return read.error();
  if (*read < sizeof header || std::memcmp(header.e_ident, ELFMAG, SELFMAG) != 0 ||
      header.e_type != ET_DYN) {
    return bad(path, "not a shared library");
  }
  if (header.e_ident[EI_CLASS] != ELFCLASS64 || header.e_phentsize != sizeof(Elf64_Phdr)) {
    return bad(path, "a shared library for another processor");
  }

  // Everything that the loader maps must be in the file.
  for (std::uint64_t i = 0; i < header.e_phnum; i++) {
    Elf64_Phdr segment{};
    read = (*file)->read(header.e_phoff + i * sizeof segment, reinterpret_cast<char*>(&segment),
                         sizeof segment);
    if (!read.ok()) return read.error();
    const bool whole =
        *read == sizeof segment &&
        segment.p_filesz <= std::numeric_limits<std::uint64_t>::max() - segment.p_offset &&
        segment.p_offset + segment.p_filesz <= *size;
    if (!whole) return bad(path, "the file is cut short");
  }
  return {};
}

Error load_extensions(sqlite3* database, const Extensions& extensions) {
  if (extensions.empty()) return {};
  Error error;
  sqlite3_db_config(database, SQLITE_DBCONFIG_ENABLE_LOAD_EXTENSION, 1, nullptr);
  for (const std::string& path : extensions) {
    char* why = nullptr;
    const int code = sqlite3_load_extension(database, path.c_str(), nullptr, &why);
    if (code != SQLITE_OK) {
      error = {Fault::kStorage, fmt::format("extension {} does not load: {}", path,
                                            why != nullptr ? why : sqlite3_errstr(code))};
    }
    sqlite3_free(why);
    if (!error.ok()) break;
  }
  // Also disables it for SQL, in case an extension enabled it.
  sqlite3_enable_load_extension(database, 0);
  return error;
}

void close_with_extensions(sqlite3* database) {
  if (sqlite3_close(database) == SQLITE_OK) return;
  // An extension still has an open statement. Most finalize it when their function is removed.
  std::vector<std::pair<std::string, int>> added;
  sqlite3_exec(
      database, "SELECT DISTINCT name, narg FROM pragma_function_list WHERE NOT builtin",
      [](void* to, int, char** values, char**) {
        static_cast<std::vector<std::pair<std::string, int>>*>(to)->emplace_back(
            values[0], std::atoi(values[1]));
        return 0;
      },
      &added, nullptr);
  for (const auto& [name, arguments] : added) {
    for (const int encoding : {SQLITE_UTF8, SQLITE_UTF16LE, SQLITE_UTF16BE}) {
      sqlite3_create_function_v2(database, name.c_str(), arguments, encoding, nullptr, nullptr,
                                 nullptr, nullptr, nullptr);
    }
  }
  if (sqlite3_close(database) == SQLITE_OK) return;
  log("sqlite", "an extension keeps a statement open, and with it the files of its connection");
  sqlite3_close_v2(database);
}

std::vector<std::string> names_of(const Extensions& extensions) {
  std::vector<std::string> names;
  names.reserve(extensions.size());
  for (const std::string& path : extensions) names.push_back(path.substr(path.rfind('/') + 1));
  return names;
}

}  // namespace rqlite::sqlite
