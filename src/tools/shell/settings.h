#pragma once

#include <optional>
#include <string>

#include "tools/output/output_mode.h"

namespace rqlite::shell {

// A past state of the database.
struct PastTarget {
  std::string name;        // "before 4711.37"
  std::string parameters;  // "before=4711.37"
  bool is_local = false;   // from the node's own history, and not the leader's
};

// What the user can set with commands.
struct Settings {
  bool bail = false;
  bool blobarray = false;
  bool changes = false;
  bool exits_on_error = false;  // only by the option
  bool forcewrites = false;
  bool timer = false;
  std::string consistency = "weak";
  std::string output = "stdout";  // or the file that gets the results
  int output_lines = 0;           // how many lines it is for, with the current one; 0: for all
  output::TableStyle style;
  std::optional<PastTarget> at;  // what reads show; nullopt: the present
  std::string previewed_last;    // the write that `.undo last` has shown, until it is undone
};

}  // namespace rqlite::shell
