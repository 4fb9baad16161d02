#include "api/http/sql/watched_query.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "api/http/request_options.h"
#include "api/results/results_json.h"
#include "common/base/duration.h"
#include "storage/execution/query.h"
#include "storage/replica/database.h"

namespace rqlite::http {
namespace {

// Whether the machine is at fault, and not the statement or the data.
bool is_passing_failure(sqlite::ErrorCodes codes) {
  // SQLITE_BUSY, SQLITE_NOMEM, SQLITE_IOERR, SQLITE_FULL and SQLITE_CANTOPEN
  constexpr std::array kPassing{5, 7, 10, 13, 14};
  return std::ranges::find(kPassing, codes.extended & 0xff) != kPassing.end();
}

// Collects the JSON of one run, and stops the run when that grows too large.
class OutcomeSink final : public execution::QuerySink {
 public:
  OutcomeSink(results::ResultFormat format, Nanos timeout, std::function<void(watch::Outcome)> then)
      : format_(format), timeout_(timeout), then_(std::move(then)), json_(format) {}

  void begin(bool /*may_block*/) override {
    json_ = results::ResultsJson(format_);
    is_too_large_ = may_do_better_ = false;
  }
  void columns(std::vector<std::string> names, std::vector<std::string> types) override {
    if (fits(0)) json_.begin_rows(std::move(names), std::move(types));
  }
  bool row(std::span<const sqlite::ValueView> values) override {
    std::size_t bytes = 0;
    for (const sqlite::ValueView& value : values) bytes += value.bytes.size();
    if (fits(bytes)) json_.add_row(values);
    return fits(0);
  }
  void done(double seconds) override {
    if (fits(0)) json_.end_rows(seconds);
  }
  void failed(std::string error, sqlite::ErrorCodes codes) override {
    may_do_better_ = may_do_better_ || is_passing_failure(codes);
    if (fits(0)) json_.fail_rows(error, codes);
  }
  bool is_wanted() override { return !is_too_large_; }
  void finished(const Status& status, raft::Index /*index*/) override { then_(outcome(status)); }

 private:
  bool fits(std::size_t more_bytes) {
    is_too_large_ = is_too_large_ || json_.size() + more_bytes > watch::kResultBytesMax;
    return !is_too_large_;
  }

  watch::Outcome outcome(const Status& status) {
    // A load or a snapshot has interrupted the run, or the node stops.
    if (status.code() == Code::kUnavailable) return {.json = {}, .is_final = false};
    if (status.code() == Code::kDeadline) {
      return {.json = error_json("query timeout: a live query may run for at most " +
                                 format_duration(timeout_)),
              .is_final = false};
    }
    if (!status.ok()) {
      return {.json = error_json(status.text()), .is_final = status.code() == Code::kInvalid};
    }
    if (!fits(0)) {
      return {.json =
                  error_json("the result of a live query may have at most 256 KiB: add a LIMIT")};
    }
    return {.json = std::move(json_).finish({}), .is_final = !may_do_better_};
  }

  [[nodiscard]] Bytes error_json(const std::string& error) const {
    results::ResultsJson::Envelope envelope;
    envelope.error = error;
    return results::ResultsJson(format_).finish(envelope);
  }

  const results::ResultFormat format_;
  const Nanos timeout_;
  const std::function<void(watch::Outcome)> then_;
  results::ResultsJson json_;
  bool is_too_large_ = false;
  bool may_do_better_ = false;
};

}  // namespace

watch::Query watched_query(LocalNode& node, Bytes request, const net::Parameters& parameters) {
  results::ResultFormat format = RequestOptions(parameters, node.counters()).format;
  format.pretty = false;
  const bool qualifies = parameters.has("qualify_columns");
  const Nanos asked = parameters.duration("db_timeout", {});
  const Nanos timeout = asked > Nanos(0) ? std::min(asked, watch::kRunTimeMax) : watch::kRunTimeMax;
  const auto run = [&database = node.database(), format, qualifies, timeout](
                       const Bytes& same, std::function<void(watch::Outcome)> then) {
    database.query({.request = same,
                    .level = execution::Level::kNone,
                    .qualify_columns = qualifies,
                    .timeout = timeout},
                   std::make_unique<OutcomeSink>(format, timeout, std::move(then)));
  };
  // The binding stops compiling when the format gains a field that the options would lack.
  const auto [associative, blob_array, pretty, verbatim, errors] = format;
  return {.request = std::move(request),
          .options = fmt::format("{:d}{:d}{:d}{:d}{}{}", associative, blob_array, verbatim,
                                 qualifies, static_cast<int>(errors), timeout.count()),
          .run = run};
}

}  // namespace rqlite::http
