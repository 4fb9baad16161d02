#include "storage/execution/binder.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

namespace rqlite::execution {
namespace {

// Beyond ASCII, SQLite allows every character in a name.
bool begins_with_letter(std::string_view name) {
  const char c = name.front();
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
         (static_cast<unsigned char>(c) >= 0x80);
}

sqlite::Error parameter_error(std::string text) {
  return {.fault = sqlite::Fault::kStatement,
          .text = std::move(text),
          .codes = sqlite::kParameterError};
}

}  // namespace

sqlite::Error Binder::bind(sqlite::Statement& statement) {
  if (!std::exchange(has_begun_, true)) {
    for (const command::Parameter& each : values_) positional_ += each.name.empty() ? 1 : 0;
    if (positional_ < values_.size()) {
      if (sqlite::Error error = collect_names(); !error.ok()) return error;
    }
  }
  return is_native_ ? bind_exactly(statement) : bind_next(statement);
}

sqlite::Error Binder::collect_names() {
  named_.reserve(values_.size() - positional_);
  for (const command::Parameter& each : values_) {
    if (each.name.empty()) continue;
    if (!is_native_ && !begins_with_letter(each.name)) {
      return {sqlite::Fault::kStatement,
              fmt::format("name \"{}\" does not begin with a letter", each.name)};
    }
    named_.push_back({&each});
  }
  // Of equal names, the last value comes first.
  std::ranges::sort(named_, [](const Named& one, const Named& other) {
    const int order = one.value->name.compare(other.value->name);
    return order != 0 ? order < 0 : one.value > other.value;
  });
  const auto repeats =
      std::ranges::unique(named_, {}, [](const Named& each) { return each.value->name; });
  named_.erase(repeats.begin(), repeats.end());
  return {};
}

Binder::Named* Binder::find(std::string_view name) {
  const auto found = std::ranges::lower_bound(named_, name, {},
                                              [](const Named& each) { return each.value->name; });
  return found != named_.end() && found->value->name == name ? &*found : nullptr;
}

sqlite::Error Binder::bind_next(sqlite::Statement& statement) {
  const auto wanted = static_cast<std::size_t>(statement.parameter_count());
  if (const std::size_t left = values_.size() - used_; left < wanted) {
    const std::size_t got = shortage_ == Shortage::kTellsAll ? values_.size() : left;
    return {sqlite::Fault::kStatement,
            fmt::format("not enough args to execute query: want {} got {}", wanted, got)};
  }
  int index = 0;
  for (const command::Parameter& each : values_.subspan(used_, wanted)) {
    index++;
    if (!each.name.empty()) continue;
    if (sqlite::Error error = statement.bind(index, each.value); !error.ok()) return error;
  }
  used_ += wanted;
  if (named_.empty()) return {};
  index = 0;
  for (const std::string_view name : statement.parameter_names()) {
    index++;
    const Named* named = name.empty() || name.front() == '?' ? nullptr : find(name.substr(1));
    if (named == nullptr) continue;
    if (sqlite::Error error = statement.bind(index, named->value->value); !error.ok()) return error;
  }
  return {};
}

sqlite::Error Binder::bind_exactly(sqlite::Statement& statement) {
  const auto wanted = static_cast<std::size_t>(statement.parameter_count());
  if (positional_ > wanted || (positional_ < wanted && named_.empty())) {
    return parameter_error(
        fmt::format("the statement has {} parameters, and got {} values", wanted, positional_));
  }
  int index = 0;
  for (const command::Parameter& each : values_) {
    if (!each.name.empty()) continue;
    if (sqlite::Error error = statement.bind(++index, each.value); !error.ok()) return error;
  }
  if (named_.empty()) return {};
  index = 0;
  for (const std::string_view name : statement.parameter_names()) {
    index++;
    // Numbers that "?5" passes over have no names, either.
    if (name.empty()) continue;
    Named* named = find(name);
    if (named == nullptr) named = find(name.substr(1));
    if (named == nullptr) {
      if (std::cmp_less_equal(index, positional_)) continue;
      return parameter_error(fmt::format("no value for the parameter {}", name));
    }
    named->is_taken = true;
    if (sqlite::Error error = statement.bind(index, named->value->value); !error.ok()) return error;
  }
  for (Named& each : named_) {
    if (!std::exchange(each.is_taken, false))
      return parameter_error(fmt::format("the statement has no parameter {}", each.value->name));
  }
  return {};
}

}  // namespace rqlite::execution
