#pragma once

#include <functional>
#include <tuple>
#include <vector>

#include "api/monitoring/writers.h"

namespace rqlite::monitoring {

template <typename Component, typename Output>
concept AddsTo = requires(const Component& component, Output& output) { component.add_to(output); };

// The components that report on themselves, in the order in which they were added. A component has
// a thread-safe `add_to(Output&) const` for each output in which it appears.
//
// Threads: after the last add(), add_to() may run on any.
template <typename... Outputs>
class ComponentsFor {
 public:
  // `component` must outlive all calls of add_to().
  template <typename Component>
  void add(const Component* component) {
    static_assert((AddsTo<Component, Outputs> || ...), "it has no public add_to() const");
    (add_writer<Outputs>(component), ...);
  }

  template <typename Output>
  void add_to(Output& output) const {
    for (const auto& write : std::get<Writers<Output>>(writers_)) write(output);
  }

 private:
  template <typename Output>
  using Writers = std::vector<std::function<void(Output&)>>;

  template <typename Output, typename Component>
  void add_writer([[maybe_unused]] const Component* component) {
    if constexpr (AddsTo<Component, Output>) {
      std::get<Writers<Output>>(writers_).push_back(
          [component](Output& output) { component->add_to(output); });
    }
  }

  std::tuple<Writers<Outputs>...> writers_;
};

// For /status, /metrics, and the counters and other values of /debug/vars.
using Components = ComponentsFor<JsonTree, MetricsText, CounterMaps, DebugVars>;

}  // namespace rqlite::monitoring
