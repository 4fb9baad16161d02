#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/flags.h"
#include "common/base/result.h"
#include "common/base/status.h"
#include "rqlited/flags/options.h"

namespace rqlite::rqlited {

struct FileSetting {
  std::size_t line = 0;  // counted from 1
  std::string name;
  std::string value;
};

// Parses a file with one `name = value` per line, as docs/operations/configuration.md describes it.
// Does not check the names. kInvalid: the text names the first line that is wrong.
Result<std::vector<FileSetting>> parse_settings_file(std::string_view text);

// Entries as in environ: "NAME=value".
using Environment = std::vector<std::string>;

// The environment of this process.
Environment own_environment();

// The variable that sets a flag: RQLITED_HTTP_ADDR sets http-addr.
std::string variable_of(const std::string& flag);

// Sets flags from the file `path`, if it is not empty. kInvalid: the text for the user, with the
// file, the line and the reason.
Status apply_file(Flags& flags, const std::string& path);

// Sets flags from variables. An empty variable counts as unset.
Status apply_environment(Flags& flags, const Environment& environment);

// The path of the -config file, from the command line or else from the environment.
std::string settings_path(const Flags& flags, const Options& options,
                          const Environment& environment);

// Variables that look as if they set a flag, but match none.
std::vector<std::string> unknown_variables(const Flags& flags, const Environment& environment);

// For the log: each flag that was set, its value and its source.
std::vector<std::string> describe_settings(const Flags& flags);

}  // namespace rqlite::rqlited
