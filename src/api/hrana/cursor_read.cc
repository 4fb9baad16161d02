#include "api/hrana/cursor_read.h"

#include <cstddef>
#include <functional>
#include <span>
#include <utility>

#include "api/hrana/result_json.h"
#include "services/requests/requests.h"

namespace rqlite::hrana {
namespace {

// Larger results are sent while they are read.
constexpr std::size_t kCursorPieceBytes = 64 << 10;

Bytes first_line_of_cursor(std::string_view baton) {
  Bytes line = "{";
  append_stream_fields(line, baton, "");
  return line + "}\n";
}

class CursorSink final : public execution::QuerySink {
 public:
  CursorSink(const CursorRead& read, CursorClient client, const Clock& clock)
      : read_{{}, read.wants_rows, read.baton}, client_(std::move(client)), clock_(clock) {
    extend_deadline();
  }

  void begin(bool may_block) override {
    lines_ = first_line_of_cursor(read_.baton);
    step_begin_ = lines_.size();
    step_ = 0;
    may_block_ = may_block;
  }
  void columns(std::vector<std::string> names, std::vector<std::string> types) override {
    append_step_begin(lines_, step_, names, types);
  }
  bool row(std::span<const sqlite::ValueView> values) override {
    if (read_.wants_rows[step_]) append_row_entry(lines_, values);
    return lines_.size() < kCursorPieceBytes || !may_block_ || send_piece();
  }
  void done(double /*seconds*/) override {
    append_step_end(lines_, {});
    end_step();
  }
  void failed(std::string error, sqlite::ErrorCodes codes) override {
    fail_step(statement_error(error, codes));
  }
  void leave() override { client_.reply->stop_switch().connect(); }
  bool is_wanted() override {
    return !client_.gone.stop_requested() && !client_.reply->stop_switch().is_on() &&
           clock_.now() < deadline_;
  }
  void cut_off() override { client_.reply->cut_body(); }
  bool post(std::move_only_function<void()> work) override {
    client_.reply->post(std::move(work));
    return true;
  }

  void finished(const Status& status, raft::Index /*index*/) override {
    if (!body_ && status.ok()) return client_.reply->send({200, kHranaType, {}, std::move(lines_)});
    if (!body_ && client_.on_rejected) return client_.on_rejected(status);
    if (!body_) return client_.reply->send(read_.refused(status));
    while (!status.ok() && step_ < read_.wants_rows.size()) fail_step(error_of(status));
    if (body_->write(lines_)) body_->finish();
  }

 private:
  void extend_deadline() { deadline_ = clock_.now() + requests::Requests::Terms().timeout; }
  void end_step() {
    step_++;
    step_begin_ = lines_.size();
  }
  // The error replaces all lines of the step that were not sent yet.
  void fail_step(const Error& error) {
    lines_.resize(step_begin_);
    append_step_error(lines_, step_, error);
    end_step();
  }
  // Returns false if the client needs no more.
  bool send_piece() {
    if (!body_) body_ = client_.reply->begin(net::Response::bare(200, kHranaType));
    const bool is_sent = body_->write(lines_);
    lines_.clear();
    step_begin_ = 0;
    extend_deadline();
    return is_sent;
  }

  const CursorRead read_;
  const CursorClient client_;
  const Clock& clock_;
  TimePoint deadline_;
  bool may_block_ = false;
  std::size_t step_ = 0;
  Bytes lines_;                            // that are not sent yet
  std::size_t step_begin_ = 0;             // where those of `step_` begin
  std::unique_ptr<net::BodyStream> body_;  // once the response has begun
};

}  // namespace

net::Response CursorRead::refused(const Status& why) const {
  Bytes lines = first_line_of_cursor(baton);
  // A read stores nothing, so its outcome is never in doubt.
  const Error error =
      error_of(why.code() == Code::kUnknown ? Status(Code::kUnavailable, why.text()) : why);
  for (std::size_t step = 0; step < wants_rows.size(); step++)
    append_step_error(lines, step, error);
  return {200, kHranaType, {}, std::move(lines)};
}

std::unique_ptr<execution::QuerySink> make_cursor_sink(const CursorRead& read, CursorClient client,
                                                       const Clock& clock) {
  return std::make_unique<CursorSink>(read, std::move(client), clock);
}

}  // namespace rqlite::hrana
