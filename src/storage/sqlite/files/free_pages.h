#pragma once

#include "common/base/file_system.h"
#include "common/base/result.h"
#include "storage/sqlite/files/view_vfs.h"

namespace rqlite::sqlite {

// The free pages of a database file still have the rows of large deletes and of dropped tables. A
// file that leaves the node must not have them. Both functions replace that content with zeros, and
// keep the size of the file and its list of free pages.
//
// If that list is corrupt, it may name pages that are in use. They then change nothing, so that all
// rows can be salvaged. Memory: one bit for each page. Failure: only errors of the file.

// The bytes of `file` without that content. Neither view may be used once `file` changes.
Result<FileView> without_free_content(FileView file);

// Changes a file that SQLite does not have open, and that has no WAL. Does not sync it.
Status clear_free_content(File& file);

// A view of all of `source`, which has read() and size() like those of File, and must outlive it.
template <typename Source>
Result<FileView> view_without_free_content(Source& source) {
  const Result<std::uint64_t> size = source.size();
  if (!size.ok()) return size.error();
  return without_free_content({[&source](std::uint64_t offset, char* to, std::size_t bytes) {
                                 return source.read(offset, to, bytes);
                               },
                               *size});
}

}  // namespace rqlite::sqlite
