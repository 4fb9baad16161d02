#pragma once

#include <optional>
#include <string>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/file_system.h"
#include "common/base/result.h"
#include "common/base/status.h"
#include "storage/sqlite/extensions.h"

namespace rqlite::sqlite {

enum class ArchiveFormat { kZip, kTarGz };

// "zip" or "tar.gz".
const char* name_of(ArchiveFormat format);

// The format of a file that starts with these bytes (four are enough); nullopt if it is no archive.
std::optional<ArchiveFormat> archive_format_of(BytesView begin);

// Extracts every file in the archive at `path` into the directory `to`, replacing existing files,
// without syncing. Only regular files with plain names are accepted: directories, links and names
// that lead elsewhere are errors. Reads the whole archive into memory. After a failure some files
// may remain.
Status unpack_flat(FileSystem& files, const std::string& path, ArchiveFormat format,
                   const std::string& to);

// Makes `folder` contain exactly the libraries in `sources`, and returns their paths sorted by
// name. A source is a library, a directory of libraries, or a flat zip or tar.gz archive; of files
// with the same name the last one is used. The folder is replaced as a whole or, on a failure, left
// unchanged. Nothing may load from it meanwhile. Nothing is synced, because each start creates it
// again. The error is fit to be shown when the process exits.
Result<Extensions> fill_extension_folder(FileSystem& files, const std::vector<std::string>& sources,
                                         const std::string& folder);

}  // namespace rqlite::sqlite
