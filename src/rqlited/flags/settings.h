#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/flags.h"
#include "common/base/status.h"
#include "common/json/mistakes.h"
#include "rqlited/flags/options.h"

namespace rqlite::rqlited {

struct FileSetting {
  std::size_t line = 0;  // counted from 1
  std::string name;
  std::string value;
};

// Parses a file with one `name = value` per line, as docs/operations/configuration.md describes it.
// Does not check the names. Leaves out each line that is wrong, and adds it to `mistakes`.
std::vector<FileSetting> parse_settings_file(std::string_view text, Mistakes& mistakes);

// Entries as in environ: "NAME=value".
using Environment = std::vector<std::string>;

// The environment of this process.
Environment own_environment();

// The variable that sets a flag: RQLITED_HTTP_ADDR sets http-addr.
std::string variable_of(const std::string& flag);

// Sets flags from the file `path`, if it is not empty. kInvalid: a line for each mistake, with the
// file, its line and the reason.
Status apply_file(Flags& flags, const std::string& path);

// Sets flags from variables. An empty variable counts as unset. kInvalid: a line for each variable
// that is invalid, that looks like a flag's but is none, or that would leave a protective flag
// unset. Call it when the flags of all other sources are set.
Status apply_environment(Flags& flags, const Environment& environment);

// The path of the -config file, from the command line or else from the environment.
std::string settings_path(const Flags& flags, const Options& options,
                          const Environment& environment);

// For the log: each flag that was set, its value and its source.
std::vector<std::string> describe_settings(const Flags& flags);

}  // namespace rqlite::rqlited
