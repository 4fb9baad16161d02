#include "rqlited/flags/query_log.h"

#include <algorithm>
#include <cstdint>

#include "common/base/text_encoding.h"
#include "common/json/config.h"

namespace rqlite::rqlited {

Status translate_query_log(Options& options, FileSystem& files) {
  std::int64_t nanoseconds = 0;
  bool hides_values = false;
  if (options.query_log != "stderr") {
    const Result<Bytes> text = read_text_file(files, options.query_log);
    if (!text.ok()) return text.error();
    const Result<ConfigObject> config = ConfigObject::parse(*text);
    if (!config.ok()) return config.error();
    nanoseconds = 1'000'000'000;
    RETURN_IF_ERROR(config->read("min_duration", nanoseconds));
    RETURN_IF_ERROR(config->read("no_expanded_sql", hides_values));
    if (nanoseconds < 0) return invalid("min_duration must not be negative");
    config->warn_of_unknown_keys("-query-log");
  }
  // A threshold of zero would turn the log off.
  options.slow_query = Options::Duration(std::max<std::int64_t>(nanoseconds, 1));
  options.slow_query_parameters = !hides_values;
  return {};
}

}  // namespace rqlite::rqlited
