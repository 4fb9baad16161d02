#pragma once

#include <chrono>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "common/base/result.h"

namespace rqlite::sqlite {
class Connection;
}  // namespace rqlite::sqlite

namespace rqlite::jobs {

// docs/guides/jobs.md has the meaning of the keys.
struct Job {
  std::string name;  // needs no quoting in a label or a URL
  Nanos every{0};
  Nanos offset{0};
  Nanos timeout{std::chrono::minutes(1)};
  bool repeats = false;
  Bytes request = {};  // encoded, with the user "job:<name>"
};

// An error has a line for each mistake, with the job and the key. That includes what find_mistake()
// finds without a schema. `copies`: as in requests::refusal().
Result<std::vector<Job>> parse_jobs(std::string_view json, const std::string& copies = {});

// What is wrong with the job's SQL, as far as the schema of `reader` shows it; empty if nothing is.
// Tables and columns that may be created later are no mistake.
std::string find_mistake(const Job& job, sqlite::Connection& reader);

}  // namespace rqlite::jobs
