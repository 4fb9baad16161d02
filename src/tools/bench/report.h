#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/clock.h"
#include "tools/bench/load.h"
#include "tools/bench/options.h"

namespace rqlite::bench {

// What rqbench prints to standard output: lines that scripts read, or with Options::json a single
// JSON object at the end.

// Before the requests.
std::string opening(const Options& options);

// While they run.
std::string progress_line(std::int64_t completed, Nanos latest);

// After them. `drain` is how long the last queued writes took to be executed, if that was measured.
std::string closing(const Options& options, const Measurement& measured,
                    std::optional<Nanos> drain);

// Instead, if something failed.
std::string failure(const Options& options, std::string_view what);

}  // namespace rqlite::bench
