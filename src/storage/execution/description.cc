#include "storage/execution/description.h"

#include <array>
#include <cstdint>
#include <string_view>

namespace rqlite::execution {
namespace {

using sqlite::ValueView;

// What a row describes. Its other two values are a name and a declared type.
enum class DescribedPart : std::int64_t { kParameter, kColumn, kWrites };

void pass_part(QuerySink& sink, DescribedPart part, std::string_view name = {},
               std::string_view type = {}) {
  sink.row(std::array{ValueView::of_integer(static_cast<std::int64_t>(part)),
                      ValueView::of_text(name), ValueView::of_text(type)});
}

}  // namespace

sqlite::Error describe(sqlite::Connection& connection, BytesView sql, QuerySink& sink) {
  sqlite::Error error = connection.refresh_schema();
  if (!error.ok()) return error;
  connection.authorizer().rules().ignores_settings = true;
  const sqlite::Statement statement = connection.prepare(sql, false, error);
  connection.authorizer().rules().ignores_settings = false;
  if (!error.ok()) return error;
  sink.columns({"part", "name", "type"}, {"integer", "text", "text"});
  if (!statement.has_value()) return {};
  for (const std::string_view name : statement.parameter_names()) {
    pass_part(sink, DescribedPart::kParameter, name);
  }
  for (int i = 0; i < statement.column_count(); i++) {
    pass_part(sink, DescribedPart::kColumn, statement.column_name(i), statement.declared_type(i));
  }
  if (!statement.is_read_only()) pass_part(sink, DescribedPart::kWrites);
  return {};
}

Description description_in(const command::Rows& rows) {
  Description description;
  command::ValuesReader values(rows.values);
  while (values.has_next()) {
    const auto part = static_cast<DescribedPart>(values.next().integer);
    const std::string name(values.next().bytes);
    const std::string type(values.next().bytes);
    if (part == DescribedPart::kParameter) description.parameters.push_back(name);
    if (part == DescribedPart::kColumn) description.columns.push_back({name, type});
    if (part == DescribedPart::kWrites) description.is_read_only = false;
  }
  return description;
}

}  // namespace rqlite::execution
