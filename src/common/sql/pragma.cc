#include "common/sql/pragma.h"

#include <utility>

#include "common/base/text.h"

namespace rqlite::sql {

Pragma read_pragma(Scanner scanner) {
  std::string name = unquoted(scanner.next());
  std::string_view token = scanner.next();
  if (token == ".") {
    name = unquoted(scanner.next());
    token = scanner.next();
  }
  if (token != "=" && token != "(") return {std::move(name)};
  return {std::move(name), true, unquoted(scanner.next())};
}

bool is_on(std::string_view value) {
  return is_one_of(value, {"on", "yes", "true"}) || to_number(value).value_or(0) != 0;
}

std::string pragma_name(std::string_view sql) {
  Scanner scanner(sql);
  while (scanner.next() == ";") {
  }
  return read_pragma(scanner).name;
}

std::optional<bool> foreign_keys_set_by(std::string_view statement) {
  Scanner scanner(statement);
  if (!equal_ignoring_case(scanner.next(), "pragma")) return std::nullopt;
  const Pragma pragma = read_pragma(scanner);
  if (!pragma.has_value || !equal_ignoring_case(pragma.name, "foreign_keys")) return std::nullopt;
  return is_on(pragma.value);
}

}  // namespace rqlite::sql
