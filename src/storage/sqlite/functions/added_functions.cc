#include "storage/sqlite/functions/added_functions.h"

#include <fmt/format.h>
#include <sqlite3.h>

#include <algorithm>
#include <array>
#include <string>

#include "common/base/text.h"
#include "common/sql/scanner.h"
#include "storage/sqlite/amalgamation/additions.h"
#include "storage/sqlite/functions/table_function.h"
#include "storage/sqlite/functions/vector_functions.h"
#include "storage/sqlite/rights/authorizer.h"

namespace rqlite::sqlite {
namespace {

constexpr const char* kCurrentUser = "current_user";

struct Function {
  const char* name;
  int arguments;
  int kind = 0;  // of a percentile
};

constexpr auto kPercentiles =
    std::to_array<Function>({{"median", 1, 0},
                             {"percentile", 2, kRqlitePercentileOfHundred},
                             {"percentile_cont", 2, 0},
                             {"percentile_disc", 2, kRqliteDiscretePercentile}});

// SQLite cannot read a schema that calls a known function with another number of arguments, as it
// may for an extension's. So each of ours also has this form, for any number.
void refuse_arguments(sqlite3_context* context, int, sqlite3_value**) {
  const auto* name = static_cast<const char*>(sqlite3_user_data(context));
  const std::string text = fmt::format("wrong number of arguments to function {}()", name);
  sqlite3_result_error(context, text.c_str(), -1);
}

// Only for an early error. The rule itself is that the function fails there
// (amalgamation/rights.c).
bool stores_current_user(std::string_view definition) {
  sql::Scanner scanner(definition);
  bool is_stored = false;  // after INDEX, CHECK or AS (
  std::string_view second_last, last;
  for (auto word = scanner.next(); !word.empty(); word = scanner.next()) {
    if (is_one_of(word, {"view", "trigger", "select", "values"})) return false;
    if (is_one_of(word, {"index", "check"}) || (word == "(" && equal_ignoring_case(last, "as")))
      is_stored = true;
    if (equal_ignoring_case(word, "default")) is_stored = false;
    if (is_stored && last == "(" && word == ")" && equal_ignoring_case(second_last, kCurrentUser))
      return true;
    second_last = std::exchange(last, word);
  }
  return false;
}

}  // namespace

int AddedFunctions::add(sqlite3* database, Set set, Authorizer* authorizer) {
  int code = SQLITE_OK;
  constexpr int kFlags = SQLITE_UTF8 | SQLITE_DETERMINISTIC | SQLITE_INNOCUOUS;
  const auto takes = [&](const auto& function) {
    if (code != SQLITE_OK || rqlite_has_function(database, function.name) != 0) return false;
    functions_.emplace_back(function.name, function.arguments);
    functions_.emplace_back(function.name, -1);
    code = sqlite3_create_function(database, function.name, -1, kFlags,
                                   const_cast<char*>(function.name), refuse_arguments, nullptr,
                                   nullptr);
    return code == SQLITE_OK;
  };
  for (const ScalarFunction& each : vector_functions()) {
    if (!takes(each)) continue;
    code = sqlite3_create_function(database, each.name, each.arguments, kFlags, nullptr, each.call,
                                   nullptr, nullptr);
  }
  for (const Function& each : kPercentiles) {
    if (takes(each)) code = rqlite_add_percentile(database, each.name, each.arguments, each.kind);
  }
  if (set == Set::kAll && takes(Function{kCurrentUser, 0}))
    code = rqlite_add_current_user(database, &authorizer->user_name());
  for (const auto& [name, module] : {std::pair("generate_series", &series_module()),
                                     std::pair("vector_top_k", &vector_search_module())}) {
    if (code != SQLITE_OK || rqlite_has_module(database, name) != 0) continue;
    modules_.push_back(name);
    code = sqlite3_create_module(database, name, module, authorizer);
  }
  added_ = set;
  rqlite_forget_schema(database);
  return code;
}

int AddedFunctions::remove(sqlite3* database) {
  int code = SQLITE_OK;
  for (const auto& [name, arguments] : std::exchange(functions_, {})) {
    code = std::max(code, sqlite3_create_function(database, name, arguments, SQLITE_UTF8, nullptr,
                                                  nullptr, nullptr, nullptr));
  }
  for (const char* name : std::exchange(modules_, {})) {
    code = std::max(code, sqlite3_create_module(database, name, nullptr, nullptr));
  }
  added_ = Set::kNone;
  rqlite_forget_schema(database);
  return code;
}

bool AddedFunctions::has(std::string_view name) const {
  return std::ranges::any_of(functions_, [name](const auto& each) { return each.first == name; });
}

Status AddedFunctions::check_definition(sqlite3* database, std::string_view sql) const {
  if (has(kCurrentUser) && stores_current_user(sql)) {
    return invalid("current_user() cannot be used in an index, a generated column or a CHECK");
  }
  if (!has("libsql_vector_idx")) return {};
  const Result<std::optional<VectorIndex>> index = VectorIndex::parse(sql);
  return index.ok() && index->has_value() ? column_of(database, **index).status() : index.status();
}

}  // namespace rqlite::sqlite
