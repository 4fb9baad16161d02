#include "storage/sqlite/functions/added_functions.h"

#include <fmt/format.h>
#include <sqlite3.h>

#include <algorithm>
#include <array>
#include <string>

#include "storage/sqlite/amalgamation/additions.h"
#include "storage/sqlite/functions/table_function.h"
#include "storage/sqlite/functions/vector_functions.h"

namespace rqlite::sqlite {
namespace {

struct Percentile {
  const char* name;
  int arguments;
  int kind;
};

constexpr auto kPercentiles =
    std::to_array<Percentile>({{"median", 1, 0},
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

}  // namespace

int AddedFunctions::add(sqlite3* database, Authorizer* authorizer) {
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
  for (const Percentile& each : kPercentiles) {
    if (takes(each)) code = rqlite_add_percentile(database, each.name, each.arguments, each.kind);
  }
  for (const auto& [name, module] : {std::pair("generate_series", &series_module()),
                                     std::pair("vector_top_k", &vector_search_module())}) {
    if (code != SQLITE_OK || rqlite_has_module(database, name) != 0) continue;
    modules_.push_back(name);
    code = sqlite3_create_module(database, name, module, authorizer);
  }
  are_added_ = true;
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
  are_added_ = false;
  rqlite_forget_schema(database);
  return code;
}

Status AddedFunctions::check_definition(sqlite3* database, std::string_view sql) const {
  const auto is_for_indexes = [](const auto& each) {
    return std::string_view(each.first) == "libsql_vector_idx";
  };
  if (std::ranges::none_of(functions_, is_for_indexes)) return {};
  const Result<std::optional<VectorIndex>> index = VectorIndex::parse(sql);
  return index.ok() && index->has_value() ? column_of(database, **index).status() : index.status();
}

}  // namespace rqlite::sqlite
