#include "services/jobs/job.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "common/base/duration.h"
#include "common/base/text.h"
#include "common/json/json_view.h"
#include "common/json/mistakes.h"
#include "common/json/unknown_key.h"
#include "common/sql/shape.h"
#include "common/sql/statements.h"
#include "services/requests/statements.h"
#include "storage/command/user.h"
#include "storage/sqlite/connection.h"
#include "storage/sqlite/text/sql_text.h"

namespace rqlite::jobs {
namespace {

using json::JsonView;
using namespace std::chrono_literals;

bool is_name(std::string_view text) {
  constexpr std::size_t kBytesMax = 64;
  return !text.empty() && text.size() <= kBytesMax && percent_encode(text) == text;
}

Status read_duration(JsonView value, Nanos least, Nanos& to) {
  const std::optional<Nanos> duration = parse_long_duration(value.string().value_or(""));
  if (!duration) return invalid(R"(must be a duration such as "30s", "5m", "24h" or "7d")");
  to = *duration;
  return to >= least ? Status() : invalid("must be at least " + format_duration(least));
}

// What the file is read with.
struct Reading {
  const std::string& copies;
  sqlite::Connection& empty_database;
};

Status read_sql(JsonView value, const Reading& reading, Job& job) {
  const std::vector<JsonView> texts = value.is_array() ? value.elements() : std::vector{value};
  // With `native`, only a statement that changes rows counts any, so `repeat` ends.
  requests::StatementsWriter writer(
      {.transaction = texts.size() > 1, .timings = true, .unified = true, .native = true});
  writer.set_user({.name = std::string(command::kJobUserStart) + job.name, .limits = {}});
  const Status wrong = invalid("must be one statement, or a list of single statements");
  for (const JsonView each : texts) {
    const std::string text = each.string().value_or("");
    const std::vector<std::string_view> statements = sql::split_statements(text);
    if (statements.size() != 1) return wrong;
    writer.begin_statement(statements.front());
  }
  requests::Statements statements = writer.finish();
  if (statements.count == 0) return wrong;
  if (const std::string why = requests::refusal(statements, reading.copies); !why.empty())
    return invalid(why);
  job.request = std::move(statements.encoded);
  const std::string mistake = find_mistake(job, reading.empty_database);
  return mistake.empty() ? Status() : invalid(mistake);
}

Status read_key(const std::string& key, JsonView value, const Reading& reading, Job& job) {
  if (key == "name") return {};
  if (key == "every") return read_duration(value, 1s, job.every);
  if (key == "offset") return read_duration(value, 0s, job.offset);
  if (key == "timeout") return read_duration(value, 1ms, job.timeout);
  if (key == "sql") return read_sql(value, reading, job);
  job.repeats = value.json() == "true";
  return job.repeats || value.json() == "false" ? Status() : invalid("must be true or false");
}

Status read_keys(JsonView object, const Reading& reading, Job& job) {
  const std::vector<std::string> known{"name", "every", "offset", "sql", "repeat", "timeout"};
  Mistakes mistakes;
  std::set<std::string> keys;
  for (const auto& [key, value] : object.members()) {
    if (is_comment_key(key)) continue;
    if (!std::ranges::contains(known, key)) {
      mistakes.add(unknown_key(key, known));
    } else if (!keys.insert(key).second) {
      mistakes.add(repeated_key(key));
    } else {
      mistakes.add(fmt::format(R"(key "{}")", key), read_key(key, value, reading, job));
    }
  }
  for (const char* key : {"every", "sql"}) {
    if (!keys.contains(key)) mistakes.add(invalid(fmt::format(R"(key "{}": is missing)", key)));
  }
  return mistakes.status();
}

sqlite::Error compile(sqlite::Connection& reader, std::string_view sql,
                      bool refuses_quoted_strings) {
  sqlite::Error error;
  reader.refuse_quoted_strings(refuses_quoted_strings);
  (void)reader.prepare(sql, false, error);
  reader.refuse_quoted_strings(false);
  return error;
}

}  // namespace

std::string find_mistake(const Job& job, sqlite::Connection& reader) {
  using enum sql::Keyword;
  (void)reader.refresh_schema();
  for (command::RequestReader request(command::first_request(job.request)); request.next_text();) {
    if (auto error = sqlite::syntax_error(reader, request.sql())) return *std::move(error);
    const sql::Keyword first = sql::first_keyword(request.sql());
    if (request.flags().transaction &&
        (first == kBegin || first == kVacuum || first == kVacuumInto))
      return "a list runs as one transaction, so it cannot have BEGIN or VACUUM";
    // To compile a PRAGMA would run it.
    if (first != kOther || !compile(reader, request.sql(), false).ok()) continue;
    // SQLite takes an unknown name in double quotes for a string, so a condition may match all
    // rows.
    if (sqlite::Error error = compile(reader, request.sql(), true); !error.ok()) return error.text;
  }
  return "";
}

Result<std::vector<Job>> parse_jobs(std::string_view json, const std::string& copies) {
  const Result<JsonView> list = JsonView::parse(json);
  if (!list.ok()) return list.error();
  if (!list->is_array()) return invalid("the file must be a list of jobs: [{…}, {…}]");
  const auto empty_database = sqlite::Connection::open_reader(":memory:", false);
  if (!empty_database.ok()) return empty_database.error();
  std::vector<Job> jobs;
  Mistakes mistakes;
  for (const JsonView object : list->elements()) {
    Job job{.name = object["name"].string().value_or("")};
    std::string place = fmt::format(R"(job "{}")", job.name);
    if (!is_name(job.name)) {
      place = fmt::format("job {}", jobs.size() + 1);
      mistakes.add(place,
                   invalid(R"(key "name": must be 1 to 64 letters, digits, "-", "_" or ".")"));
    } else if (std::ranges::contains(jobs, job.name, &Job::name)) {
      mistakes.add(place, invalid(R"(key "name": is taken)"));
    }
    mistakes.add(place, read_keys(object, {copies, **empty_database}, job));
    jobs.push_back(std::move(job));
  }
  RETURN_IF_ERROR(mistakes.status());
  return jobs;
}

}  // namespace rqlite::jobs
