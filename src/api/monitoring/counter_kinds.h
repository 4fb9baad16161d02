#pragma once

#include <string_view>

// What the values of CounterMaps are, by the names of their part and their own.
namespace rqlite::monitoring {

// Whether the value may also fall. The others only grow until the node restarts.
[[nodiscard]] bool is_gauge(std::string_view part, std::string_view key);

// The unit as UCUM writes it. It is empty if the value counts events.
[[nodiscard]] std::string_view unit_of(std::string_view part, std::string_view key);

}  // namespace rqlite::monitoring
