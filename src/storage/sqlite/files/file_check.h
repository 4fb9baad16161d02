#pragma once

#include <string>

#include "common/base/file_system.h"
#include "common/base/status.h"
#include "storage/sqlite/extensions.h"
#include "storage/sqlite/files/view_vfs.h"

namespace rqlite::sqlite {

// How much of a file check_file() reads.
enum class CheckDepth {
  // The header, and whether the file is at least as long as the header says.
  kHeader,
  // Every page and every record of the tables: PRAGMA quick_check. Reads the file once, a gigabyte
  // in two seconds.
  kPages,
  // Also each index against its table: PRAGMA integrity_check. Ten times slower. An index that does
  // not match its table goes unnoticed until a row is deleted, which then fails on every member as
  // damage to the file. So use this for data from outside.
  kIndexes,
};

// Checks that the file at `path` is a complete and sound SQLite database that can replace another
// one: it has the exact size, and no page or schema that SQLite would fail on, as far as SQLite's
// own check detects that (3.40 misses an index entry with extra bytes). Both journal modes are
// accepted. Needs only the file itself, leaves nothing beside it and does not change it. Its schema
// is not trusted, but may use `extensions`. Blocks while it reads; uses about 2 MiB of memory and a
// little for each page. Nothing may write to the file meanwhile. Its indexes may follow either rule
// for LIKE on BLOBs.
//
// kInvalid: the data is invalid, and a one-line text, "invalid SQLite data: ...", says why. This
// includes a table that needs a missing function or collation; an index may. Any other code: this
// node could not read the file.
//
// `base_vfs` must see the same files as `files`; null is the operating system's.
Status check_file(FileSystem& files, const std::string& path,
                  CheckDepth depth = CheckDepth::kIndexes, const char* base_vfs = nullptr,
                  const Extensions& extensions = {});

// The same for bytes without a path. An error of `view` ends the check, which returns that error.
Status check_view(const FileView& view, CheckDepth depth, const Extensions& extensions = {});

// Call it before the check of a file from outside, which it may change. libSQL leaves its vector
// indexes without entries, so SQLite would count no rows in their tables. This fills them, and
// drops libSQL's own tables for them. It leaves any other file alone, even an invalid one.
Status convert_vector_indexes(FileSystem& files, const std::string& path, const char* base_vfs,
                              const Extensions& extensions);

// Call it after the check of a file from outside, which it may change. Computes the stored results
// of LIKE and GLOB again (like_results.h), because the file does not say by which rule they were
// computed. kInvalid: the new results violate a constraint.
Status recompute_like_results(const std::string& path, bool like_matches_blobs,
                              const char* base_vfs, const Extensions& extensions);

// For a file that has failed its check. Its indexes may have been filled by other functions with
// the names of AddedFunctions. Builds these again, and drops a vector index that cannot work here.
// Returns whether the file deserves another check.
bool rebuild_indexes_of_added_functions(FileSystem& files, const std::string& path,
                                        const char* base_vfs, const Extensions& extensions);

}  // namespace rqlite::sqlite
