#include "storage/sqlite/files/file_check.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sqlite3.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/text.h"
#include "common/sql/scanner.h"
#include "storage/sqlite/amalgamation/additions.h"
#include "storage/sqlite/files/schema_check.h"
#include "storage/sqlite/functions/added_functions.h"
#include "storage/sqlite/functions/vector_functions.h"
#include "storage/sqlite/like_results.h"
#include "storage/sqlite/text/missing_extension.h"

namespace rqlite::sqlite {
namespace {

// The parts of a database file's header that are checked here. Numbers are big-endian.
//
//    0  16  kMagic
//   16   2  bytes in a page; 1 means 65536
//   18   2  format for writers and for readers: 1 with a rollback journal, 2 with a WAL
//   24   4  number of the last change
//   28   4  pages in the file
//   92   4  number of the change that wrote the number of pages
constexpr std::size_t kHeaderBytes = 100;
constexpr std::string_view kMagic("SQLite format 3\0", 16);

constexpr int kCacheKiB = 2048;

using DatabaseHeader = std::array<char, kHeaderBytes>;

std::uint64_t number_at(const DatabaseHeader& header, std::size_t offset, int bytes) {
  std::uint64_t number = 0;
  for (int i = 0; i < bytes; i++) {
    number = number << 8 | static_cast<unsigned char>(header.at(offset++));
  }
  return number;
}

Status invalid_data(std::string_view why) {
  std::string text = fmt::format("invalid SQLite data: {}", why);
  std::replace(text.begin(), text.end(), '\n', ' ');
  return {Code::kInvalid, text};
}

// Checks the header and the file size, about which SQLite is lenient: it would read an empty file
// as an empty database, and pages beyond the end of the file as zeros.
Status check_header(const FileView& file, bool may_be_longer) {
  DatabaseHeader header{};
  const Result<std::size_t> read = file.read(0, header.data(), header.size());
  if (!read.ok()) return read.error();

  if (*read == 0) return invalid_data("file is empty");
  const std::string_view magic = kMagic.substr(0, std::min(*read, kMagic.size()));
  if (!std::string_view(header.data(), header.size()).starts_with(magic)) {
    return invalid_data("file is not an SQLite database");
  }
  if (*read < header.size()) {
    return invalid_data(fmt::format("file is cut short: it has {} bytes, and a header has {}",
                                    *read, header.size()));
  }

  std::uint64_t page = number_at(header, 16, 2);
  if (page == 1) page = 65536;
  if (page < 512 || (page & (page - 1)) != 0) {
    return invalid_data(fmt::format("{} bytes are no page size", page));
  }
  for (std::size_t offset : {18, 19}) {
    const std::uint64_t format = number_at(header, offset, 1);
    if (format != 1 && format != 2) return invalid_data(fmt::format("unknown format {}", format));
  }

  // Very old versions do not maintain the number of pages; then only the file's size is known.
  std::uint64_t pages = number_at(header, 28, 4);
  if (pages == 0 || number_at(header, 24, 4) != number_at(header, 92, 4)) {
    pages = std::max<std::uint64_t>(1, (file.size + page - 1) / page);
  }
  if (file.size < pages * page || (file.size > pages * page && !may_be_longer)) {
    return invalid_data(fmt::format(
        "{}: it has {} bytes, and {} of {} bytes take {}",
        file.size < pages * page ? "file is cut short" : "file is longer than its pages", file.size,
        pages == 1 ? "1 page" : fmt::format("{} pages", pages), page, pages * page));
  }
  return {};
}

Status check_header(FileSystem& files, const std::string& path, bool may_be_longer) {
  const Result<std::unique_ptr<File>> file = files.open(path, FileSystem::Open::kReadOnly);
  if (!file.ok()) return file.error();
  const Result<std::uint64_t> size = (*file)->size();
  if (!size.ok()) return size.error();
  return check_header({std::bind_front(&File::read, file->get()), *size}, may_be_longer);
}

// A URI that tells SQLite that the file never changes, so that it takes no locks and looks for no
// journal, WAL or shared memory.
std::string immutable_uri(const std::string& path) {
  // After two slashes SQLite would expect a host name, so an absolute path needs a third.
  const std::string start = path.starts_with('/') ? "file://" : "file:";
  return start + percent_encode(path) + "?immutable=1";
}

// Converts the error `code`. Unlike elsewhere (error.h), damage is not a failure of this node,
// because the file came from outside.
Status status_of_check(sqlite3* database, int code, const std::string& path) {
  const char* text = database != nullptr ? sqlite3_errmsg(database) : sqlite3_errstr(code);
  switch (code & 0xff) {
    case SQLITE_IOERR:
    case SQLITE_NOMEM:
    case SQLITE_CANTOPEN:
    case SQLITE_PERM:
    case SQLITE_BUSY:
    case SQLITE_LOCKED:
    case SQLITE_FULL:
    case SQLITE_MISUSE:
      return {Code::kFailed, fmt::format("check {}: {}", path, text)};
    default:
      return invalid_data(text);
  }
}

using Database = std::unique_ptr<sqlite3, decltype(&close_with_extensions)>;
using Prepared = std::unique_ptr<sqlite3_stmt, decltype(&sqlite3_finalize)>;

Result<std::vector<std::string>> names_in_schema(sqlite3* database, std::string_view type,
                                                 const std::string& path) {
  const std::string sql =
      fmt::format("SELECT name FROM main.sqlite_master WHERE type = '{}'", type);
  sqlite3_stmt* prepared = nullptr;
  int code = sqlite3_prepare_v2(database, sql.c_str(), -1, &prepared, nullptr);
  const Prepared statement(prepared, &sqlite3_finalize);
  if (code != SQLITE_OK) return status_of_check(database, code, path);
  std::vector<std::string> names;
  while ((code = sqlite3_step(prepared)) == SQLITE_ROW) {
    const auto* text = reinterpret_cast<const char*>(sqlite3_column_text(prepared, 0));
    if (text == nullptr) return status_of_check(database, SQLITE_NOMEM, path);
    names.emplace_back(text);
  }
  if (code != SQLITE_DONE) return status_of_check(database, code, path);
  return names;
}

// Runs an integrity check up to its first finding.
Status run_check(sqlite3* database, const std::string& pragma, const std::string& path) {
  sqlite3_stmt* prepared = nullptr;
  int code =
      sqlite3_prepare_v2(database, ("PRAGMA main." + pragma).c_str(), -1, &prepared, nullptr);
  const Prepared statement(prepared, &sqlite3_finalize);
  if (code == SQLITE_OK) code = sqlite3_step(prepared);
  if (code != SQLITE_ROW) return status_of_check(database, code, path);
  const auto* found = reinterpret_cast<const char*>(sqlite3_column_text(prepared, 0));
  if (found == nullptr) return status_of_check(database, SQLITE_NOMEM, path);
  std::string_view finding = found;
  if (finding == "ok") return {};
  constexpr std::string_view kTitle = "*** in database main ***\n";
  if (finding.starts_with(kTitle)) finding.remove_prefix(kTitle.size());
  return invalid_data(finding);
}

bool can_build_index(sqlite3* database, const std::string& name) {
  const std::string sql = "REINDEX main." + sql::quoted_name(name);
  sqlite3_stmt* prepared = nullptr;
  const int code = sqlite3_prepare_v2(database, sql.c_str(), -1, &prepared, nullptr);
  const Prepared statement(prepared, &sqlite3_finalize);
  return code == SQLITE_OK || !lacks_extension(sqlite3_errmsg(database));
}

// A quick check opens each index, which needs its collation, but compares no keys.
void add_stand_in_collation(void*, sqlite3* database, int encoding, const char* name) {
  sqlite3_create_collation(database, name, encoding, nullptr,
                           [](void*, int, const void*, int, const void*) { return 0; });
}

// For a file whose check has failed with `missing`, an unknown function or collation. SQLite
// refuses to change an index that needs one, so it is enough to check its pages and count its
// entries.
Status check_beside_unknown_indexes(sqlite3* database, const std::string& path,
                                    const Status& missing) {
  Result<std::vector<std::string>> unknown = names_in_schema(database, "index", path);
  if (!unknown.ok()) return unknown.error();
  std::erase_if(*unknown, [database](const auto& name) { return can_build_index(database, name); });
  if (unknown->empty()) return missing;
  sqlite3_collation_needed(database, nullptr, &add_stand_in_collation);
  if (const Status pages = run_check(database, "quick_check(1)", path); !pages.ok()) {
    if (lacks_extension(pages.text())) return pages;  // a table needs it, too
    // SQLite would use an index that lacks entries to count the table's rows.
    return {pages.code(), fmt::format("{}. Drop the indexes that need an extension first: {}",
                                      pages.text(), fmt::join(*unknown, ", "))};
  }
  const Result<std::vector<std::string>> tables = names_in_schema(database, "table", path);
  if (!tables.ok()) return tables.error();
  for (const std::string& index : *unknown) rqlite_forget_index(database, index.c_str());
  // A check of the whole file would now report their pages as unused.
  for (const std::string& table : *tables) {
    RETURN_IF_ERROR(run_check(database, "integrity_check(" + sql::quoted_name(table) + ")", path));
  }
  return {};
}

Result<Database> open_untrusted(const std::string& path, bool is_written, const char* base_vfs,
                                const Extensions& extensions, bool adds_functions = true) {
  sqlite3* opened = nullptr;
  const int mode = is_written ? SQLITE_OPEN_READWRITE : SQLITE_OPEN_READONLY | SQLITE_OPEN_URI;
  int code = sqlite3_open_v2((is_written ? path : immutable_uri(path)).c_str(), &opened,
                             mode | SQLITE_OPEN_NOMUTEX, base_vfs);
  Database database(opened, &close_with_extensions);
  if (code != SQLITE_OK) return status_of_check(opened, code, path);

  // Makes SQLite parse triggers, and accept what SQL alone can do to a virtual table.
  rqlite_begin_file_check(opened);
  // The schema is not trusted: it must not call functions with side effects, and SQLite must not
  // ignore errors in it.
  for (int off : {SQLITE_DBCONFIG_WRITABLE_SCHEMA, SQLITE_DBCONFIG_ENABLE_TRIGGER,
                  SQLITE_DBCONFIG_ENABLE_VIEW}) {
    sqlite3_db_config(opened, off, 0, nullptr);
  }
  // Few extensions mark their functions as harmless, and an index may need them.
  sqlite3_db_config(opened, SQLITE_DBCONFIG_TRUSTED_SCHEMA, extensions.empty() ? 0 : 1, nullptr);
  if (const Error error = load_extensions(opened, extensions); !error.ok()) {
    return status_of(error, "check " + path);
  }
  if (adds_functions) code = AddedFunctions().add(opened);
  if (code != SQLITE_OK) return status_of_check(opened, code, path);
  sqlite3_db_config(opened, SQLITE_DBCONFIG_DEFENSIVE, 1, nullptr);
  // CHECK constraints are not checked: SQLite can read values that violate them.
  const std::string settings = fmt::format(
      "PRAGMA cache_size=-{}; PRAGMA mmap_size=0; PRAGMA cell_size_check=ON;"
      "PRAGMA ignore_check_constraints=ON",
      kCacheKiB);
  code = sqlite3_exec(opened, settings.c_str(), nullptr, nullptr, nullptr);
  if (code != SQLITE_OK) return status_of_check(opened, code, path);
  return database;
}

Status check_content(const std::string& path, CheckDepth depth, const char* base_vfs,
                     const Extensions& extensions) {
  if (depth == CheckDepth::kHeader) return {};
  const Result<Database> database = open_untrusted(path, false, base_vfs, extensions);
  if (!database.ok()) return database.error();
  sqlite3* const opened = database->get();
  std::string fault;
  const int code = find_edited_row(opened, fault);
  if (code != SQLITE_OK) return status_of_check(opened, code, path);
  if (!fault.empty()) return invalid_data(fault);

  const auto check = [&] {
    const Status checked = run_check(
        opened, depth == CheckDepth::kPages ? "quick_check(1)" : "integrity_check(1)", path);
    return lacks_extension(checked.text()) ? check_beside_unknown_indexes(opened, path, checked)
                                           : checked;
  };
  const Status checked = check();
  if (checked.code() != Code::kInvalid) return checked;
  std::vector<LikeResults> found;
  if (find_like_results(opened, found) != SQLITE_OK || found.empty()) return checked;
  rqlite_let_like_match_blobs(opened, 0);
  return check().ok() ? Status() : checked;
}

struct IndexRepair {
  std::string name;
  std::string sql;  // builds the index again, or drops it
};

// For the indexes among `rows`, a join with sqlite_schema. Nullopt if the file lacks a table of it.
std::optional<std::vector<IndexRepair>> repairs_of(sqlite3* database, const std::string& rows) {
  sqlite3_stmt* row = nullptr;
  const std::string select = "SELECT name, sql FROM " + rows + " WHERE type = 'index'";
  sqlite3_prepare_v2(database, select.c_str(), -1, &row, nullptr);
  const Prepared statement(row, &sqlite3_finalize);
  if (row == nullptr) return std::nullopt;
  const auto text = [row](int column) -> std::string {
    const auto* value = reinterpret_cast<const char*>(sqlite3_column_text(row, column));
    return value != nullptr ? value : "";
  };
  std::vector<IndexRepair> repairs;
  while (sqlite3_step(row) == SQLITE_ROW) {
    // One that this server cannot create would keep a dump from being restored.
    const Result<std::optional<VectorIndex>> index = VectorIndex::parse(text(1));
    const bool works = index.ok() && (!*index || column_of(database, **index).ok());
    repairs.push_back({text(0), (works ? "REINDEX " : "DROP INDEX ") + sql::quoted_name(text(0))});
  }
  return repairs;
}

Status change_file(const std::string& path, const std::string& steps, const char* base_vfs,
                   const Extensions& extensions, bool like_matches_blobs = true) {
  const Result<Database> database = open_untrusted(path, true, base_vfs, extensions);
  if (!database.ok()) return database.error();
  rqlite_let_like_match_blobs(database->get(), like_matches_blobs ? 1 : 0);
  // The caller syncs the file, or deletes it after an error.
  const std::string script =
      "PRAGMA journal_mode=DELETE; PRAGMA synchronous=OFF; BEGIN;" + steps + "COMMIT";
  const int code = sqlite3_exec(database->get(), script.c_str(), nullptr, nullptr, nullptr);
  return code == SQLITE_OK ? Status() : status_of_check(database->get(), code, path);
}

}  // namespace

Status convert_vector_indexes(FileSystem& files, const std::string& path, const char* base_vfs,
                              const Extensions& extensions) {
  if (!check_header(files, path, false).ok()) return {};
  const Result<Database> database = open_untrusted(path, false, base_vfs, extensions);
  if (!database.ok()) return {};
  const auto repairs =
      repairs_of(database->get(), "libsql_vector_meta_shadow JOIN sqlite_schema USING (name)");
  if (!repairs) return {};
  std::string steps;
  for (const IndexRepair& each : *repairs)
    steps += each.sql + "; DROP TABLE IF EXISTS " + sql::quoted_name(each.name + "_shadow") + ";";
  return change_file(path, steps + "DROP TABLE libsql_vector_meta_shadow;", base_vfs, extensions);
}

Status recompute_like_results(const std::string& path, bool like_matches_blobs,
                              const char* base_vfs, const Extensions& extensions) {
  std::vector<LikeResults> found;
  {
    const Result<Database> database = open_untrusted(path, false, base_vfs, extensions);
    if (!database.ok()) return database.error();
    const int code = find_like_results(database->get(), found);
    if (code != SQLITE_OK) return status_of_check(database->get(), code, path);
  }
  for (const LikeResults& each : found) {
    RETURN_IF_ERROR(
        change_file(path, each.recomputation, base_vfs, extensions, like_matches_blobs)
            .with_context("cannot compute LIKE and GLOB again for the table " + each.table));
  }
  return {};
}

bool rebuild_indexes_of_added_functions(FileSystem& files, const std::string& path,
                                        const char* base_vfs, const Extensions& extensions) {
  if (!check_header(files, path, false).ok()) return false;
  const Result<Database> with = open_untrusted(path, false, base_vfs, extensions);
  const Result<Database> without = open_untrusted(path, false, base_vfs, extensions, false);
  if (!with.ok() || !without.ok()) return false;
  const auto repairs = repairs_of(with->get(), "sqlite_schema");
  if (!repairs) return false;
  std::string steps;
  for (const IndexRepair& each : *repairs) {
    if (can_build_index(with->get(), each.name) && !can_build_index(without->get(), each.name))
      steps += each.sql + ";";
  }
  return !steps.empty() && change_file(path, steps, base_vfs, extensions).ok();
}

Status check_file(FileSystem& files, const std::string& path, CheckDepth depth,
                  const char* base_vfs, const Extensions& extensions) {
  RETURN_IF_ERROR(check_header(files, path, depth == CheckDepth::kHeader));
  return check_content(path, depth, base_vfs, extensions);
}

Status check_view(const FileView& view, CheckDepth depth, const Extensions& extensions) {
  RETURN_IF_ERROR(check_header(view, depth == CheckDepth::kHeader));
  const ViewVfs vfs(view);
  const Status checked = check_content("/view", depth, vfs.name(), extensions);
  return vfs.failure().ok() ? checked : vfs.failure();
}

}  // namespace rqlite::sqlite
