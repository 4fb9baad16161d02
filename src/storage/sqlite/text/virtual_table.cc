#include "storage/sqlite/text/virtual_table.h"

#include "common/base/text.h"
#include "common/sql/scanner.h"

namespace rqlite::sqlite {
namespace {

// `arguments` is after the name of the module.
std::optional<std::string> content_option(sql::Scanner& arguments) {
  std::optional<std::string> content;
  int depth = 0;
  for (std::string_view token = arguments.next(); !token.empty(); token = arguments.next()) {
    depth += int{token == "("} - int{token == ")"};
    if (depth != 1 || (token != "(" && token != ",")) continue;
    sql::Scanner argument = arguments;
    // FTS5 accepts the beginning of an option's name.
    const std::string key = to_lower(argument.next());
    if (!std::string_view("content").starts_with(key) || argument.next() != "=") continue;
    const std::string_view value = argument.next();
    content = value == "," || value == ")" ? "" : sql::unquoted(value);
  }
  return content;
}

}  // namespace

std::optional<VirtualTable> VirtualTable::parse(std::string_view sql) {
  sql::Scanner scanner(sql);
  for (const char* word : {"create", "virtual", "table"}) {
    if (!equal_ignoring_case(scanner.next(), word)) return std::nullopt;
  }
  std::string_view name;
  for (std::string_view token = scanner.next(); !equal_ignoring_case(token, "using");
       token = scanner.next()) {
    if (token.empty()) return std::nullopt;
    name = token;
  }
  VirtualTable table{sql::unquoted(name), to_lower(sql::unquoted(scanner.next()))};
  if (is_one_of(table.module, {"fts4", "fts5"})) table.content = content_option(scanner);
  return table;
}

std::string VirtualTable::sure_shadow_table() const {
  if (module == "fts5") return name + "_config";
  if (is_one_of(module, {"fts3", "fts4"})) return name + "_segdir";
  return is_one_of(module, {"rtree", "rtree_i32", "geopoly"}) ? name + "_node" : "";
}

}  // namespace rqlite::sqlite
