#include "storage/execution/slow_log.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>

#include "common/base/duration.h"
#include "common/base/log.h"
#include "common/base/text.h"

namespace rqlite::execution {
namespace {

constexpr std::size_t kSqlBytesMax = 4096;
constexpr std::size_t kTextBytesMax = 100;  // of one parameter
constexpr std::size_t kParametersMax = 100;

std::string shown(const sqlite::ValueView& value) {
  switch (value.type) {
    case sqlite::ValueType::kNull:
      return "NULL";
    case sqlite::ValueType::kInteger:
      return std::to_string(value.integer);
    case sqlite::ValueType::kReal:
      return fmt::format("{}", value.real);
    case sqlite::ValueType::kText:
      return "'" + one_line(value.bytes, kTextBytesMax) + "'";
    case sqlite::ValueType::kBlob:
      return fmt::format("a blob of {} bytes", value.bytes.size());
  }
  return "";
}

std::string shown(std::span<const command::Parameter> parameters) {
  std::string text;
  for (const command::Parameter& each :
       parameters.first(std::min(parameters.size(), kParametersMax))) {
    if (!text.empty()) text += ", ";
    if (!each.name.empty()) text += one_line(each.name, kTextBytesMax) + "=";
    text += shown(each.value);
  }
  return parameters.size() > kParametersMax ? text + ", ..." : text;
}

}  // namespace

std::string one_line(BytesView sql, std::size_t bytes_max) {
  std::string text(sql.substr(0, bytes_max));
  std::ranges::replace_if(text, is_ascii_control, ' ');
  return sql.size() > bytes_max ? text + "..." : text;
}

void SlowLog::add(std::string_view kind, BytesView sql,
                  std::span<const command::Parameter> parameters,
                  std::chrono::nanoseconds took) const {
  std::string values;
  if (options_.shows_parameters && !parameters.empty()) {
    values = " [parameters: " + shown(parameters) + "]";
  }
  log("store", "slow {}, {}: {}{}", kind,
      format_duration(std::chrono::round<std::chrono::microseconds>(took)),
      one_line(sql, kSqlBytesMax), values);
}

}  // namespace rqlite::execution
