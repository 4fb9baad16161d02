#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace rqlite::simulation {

// Steps of a storm that are left out of a history. The faults of the others stay the same.
using LeftOut = std::set<int>;

// As in "17-200,230". Nullopt if the text is not of this form.
std::optional<LeftOut> left_out_of(std::string_view text);
std::string to_text(const LeftOut& steps);

// Leaves out as many of `steps` steps as it can, as long as the history `still_fails`: halves, then
// quarters, and so on. Tries at most `runs_max` histories.
LeftOut shorten(int steps, int runs_max,
                const std::function<bool(const LeftOut& left_out)>& still_fails);

}  // namespace rqlite::simulation
