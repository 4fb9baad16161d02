#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "services/history/listing.h"
#include "services/history/point.h"

namespace rqlite::history_tool {

// The command line. docs/reference/history-tool.md describes it.
struct Options {
  enum class Command : std::uint8_t { kHelp, kVersion, kList, kRestore, kVerify };
  Command command = Command::kHelp;
  std::string source;  // a data directory, or a file of -auto-backup
  std::string output;

  std::string cluster;
  std::string identity;
  history::Filter filter;  // verify uses `since`
  bool lists_backups = false;
  std::optional<history::Target> target;
  bool is_backup_only = false;
  std::vector<std::string> extensions;
  bool inexact = false;
};

// `arguments` are without the program's name. A flag that the command would ignore is an error.
Result<Options> parse_options(const std::vector<std::string>& arguments);
std::string usage();

}  // namespace rqlite::history_tool
