#pragma once

#include <string>

#include "common/base/bytes.h"
#include "common/base/file_system.h"
#include "common/base/result.h"
#include "common/json/config.h"

namespace rqlite::discovery {

// Returns the JSON text that -disco-config stands for: the content of the file of that name, if it
// exists, else the value itself, with environment variables expanded. Empty text means all
// defaults.
Result<Bytes> read_disco_config(const std::string& path_or_json, FileSystem& files,
                                const Environment& environment);

// Text to add to an error about this value: that there is no file of that name, if the value looks
// like a name. Empty: it is JSON, or the file exists.
std::string no_such_file(const std::string& path_or_json, FileSystem& files,
                         const Environment& environment);

}  // namespace rqlite::discovery
