#include "rqlited/flags/query_log.h"

#include <algorithm>
#include <cstdint>

#include "common/base/text_encoding.h"
#include "common/json/config.h"
#include "common/json/mistakes.h"

namespace rqlite::rqlited {

Status translate_query_log(Options& options, FileSystem& files) {
  std::int64_t nanoseconds = 0;
  bool hides_values = false;
  if (options.query_log != "stderr") {
    const Result<Bytes> text = read_text_file(files, options.query_log);
    if (!text.ok()) return text.error();
    const Result<ConfigObject> config = ConfigObject::parse(*text);
    if (!config.ok()) return config.error().with_context(options.query_log);
    Mistakes mistakes;
    nanoseconds = 1'000'000'000;
    mistakes.add(config->read("min_duration", nanoseconds));
    mistakes.add(config->read("no_expanded_sql", hides_values));
    if (nanoseconds < 0) mistakes.add(invalid("min_duration must not be negative"));
    mistakes.add(config->check_keys());
    RETURN_IF_ERROR(mistakes_in(options.query_log, mistakes.status()));
  }
  // A threshold of zero would turn the log off.
  options.slow_query = Options::Duration(std::max<std::int64_t>(nanoseconds, 1));
  options.slow_query_parameters = !hides_values;
  return {};
}

}  // namespace rqlite::rqlited
