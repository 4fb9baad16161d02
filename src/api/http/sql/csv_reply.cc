#include "api/http/sql/csv_reply.h"

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/results/results_csv.h"
#include "common/base/json_text.h"
#include "common/base/log.h"
#include "common/base/text.h"

namespace rqlite::http {
namespace {

class CsvReply final : public ReadReply {
 public:
  explicit CsvReply(Recipient recipient) : ReadReply(std::move(recipient)) {}

  void begin(bool may_block) override {
    (void)csv_.take();
    error_.reset();
    may_block_ = may_block;
  }
  void columns(std::vector<std::string> names, std::vector<std::string> /*types*/) override {
    csv_.add_header(names);
  }
  bool row(std::span<const sqlite::ValueView> values) override {
    csv_.add_row(values);
    if (csv_.size() < kPieceBytes || !may_block_) return true;
    if (!stream_) stream_ = to().reply->begin(response_with({}));
    is_cut_ = !stream_->write(csv_.take());
    return !is_cut_;
  }
  void done(double /*seconds*/) override {}
  void failed(std::string error, sqlite::ErrorCodes /*codes*/) override {
    error_ = is_stopped() ? kStopped : std::move(error);
  }

  void finished(const Status& status, raft::Index /*index*/) override {
    // If the client has left or an operator has stopped the read, it may end without an error.
    if (!error_ && !is_wanted()) error_ = kStopped;
    if (status.ok()) measure();
    if (stream_) return finish_stream(status);
    if (!status.ok()) return reject(status);
    to().reply->send(error_ ? net::Response::text(400, *error_) : response_with(csv_.take()));
  }

 private:
  [[nodiscard]] net::Response response_with(Bytes body) const {
    return {200,
            "text/csv; charset=utf-8",
            {{"Content-Disposition", R"(attachment; filename="result.csv")"},
             {"X-Rqlite-Served-By", to().served_by}},
            std::move(body)};
  }

  void finish_stream(const Status& status) {
    if (status.ok() && !error_ && !is_cut_) {
      const Bytes rest = csv_.take();
      if (rest.empty() || stream_->write(rest)) stream_->finish();
      return;
    }
    stream_.reset();
    // The client cannot be told why. One that has left, as `head` does, needs no reason.
    if (status.ok() && (is_cut_ || !is_wanted())) return;
    const std::string why = status.ok() ? error_.value_or("") : status.text();
    warn("http", "a CSV export was aborted: {}", json_string(why));
  }

  results::ResultsCsv csv_{to().options.format.verbatim
                               ? results::ResultsCsv::Formulas::kStayUnchanged
                               : results::ResultsCsv::Formulas::kGetApostrophe};
  std::optional<std::string> error_;  // of the statement
  bool may_block_ = false;
  bool is_cut_ = false;                      // the client takes no more
  std::unique_ptr<net::BodyStream> stream_;  // once the response has begun
};

bool accepts_csv_first(const net::Request& request) {
  const std::vector<std::string_view> fields = request.headers->values("Accept");
  if (fields.empty()) return false;
  const std::string_view first = fields.front().substr(0, fields.front().find_first_of(",;"));
  return equal_ignoring_case(trimmed(first), "text/csv");
}

}  // namespace

Status read_result_format(net::Request& request) {
  if (!request.parameters.has("fmt")) {
    if (accepts_csv_first(request)) request.parameters.pairs().emplace_back("fmt", "csv");
    return {};
  }
  const std::string_view format = request.parameters.text("fmt", "");
  if (is_one_of(format, {"csv", "json", ""})) return {};
  return invalid("fmt must be json or csv, not " + json_string(format));
}

std::unique_ptr<ReadReply> make_csv_reply(Recipient to) {
  return std::make_unique<CsvReply>(std::move(to));
}

}  // namespace rqlite::http
