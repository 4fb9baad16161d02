// The command .watch, a client of /db/watch.
#include <chrono>
#include <cstddef>
#include <optional>
#include <string>
#include <thread>
#include <utility>

#include "common/base/text.h"
#include "tools/output/event_reader.h"
#include "tools/shell/commands.h"
#include "tools/shell/session.h"

namespace rqlite::shell {
namespace {

// Shows the results of a live query, from one host after the other.
class LiveQuery {
 public:
  LiveQuery(Session& session, curl::Request request)
      : session_(session), node_(session.node()), request_(std::move(request)) {}

  // Blocks until an interrupt, or an error that another attempt would repeat.
  Status run() {
    while (true) {
      std::string why;
      for (std::size_t i = 0; i < node_.host_count(); i++) {
        why = read_stream();
        if (session_.is_interrupted()) return {};
        if (outcome_) return *outcome_;
        if (has_answer_ && !std::exchange(is_reconnecting_, true)) {
          session_.console().advise(node_.host() + ": " + why + ". Reconnecting");
        }
        node_.skip_host();
      }
      if (!has_answer_) return {Code::kFailed, "no host available to watch: " + why};
      std::this_thread::sleep_for(kPause);
    }
  }

 private:
  static constexpr std::chrono::milliseconds kPause{500};  // also delays an interrupt
  static constexpr std::chrono::seconds kSilenceMax{
      30};  // a node sends something at least every 15 s
  static constexpr std::size_t kEventBytesMax = 16 << 20;

  // Returns why the current host's stream has ended. Sets `outcome_` if that is final.
  std::string read_stream() {
    output::EventReader reader(kEventBytesMax);
    auto heard = std::chrono::steady_clock::now();
    bool is_silent = false;
    curl::Request request = request_;
    request.on_piece = [&](BytesView piece) {
      has_answer_ = true;
      Status status = reader.read(piece, [this](const auto& event) { return take(event); });
      heard = std::chrono::steady_clock::now();
      return status;
    };
    // Limit::kStandstill needs a byte per second, which an idle stream does not have.
    request.on_progress = [&](const curl::Progress&) {
      if (std::chrono::steady_clock::now() - heard < kSilenceMax) return;
      is_silent = true;
      node_.cancel();
    };
    Result<curl::Response> response = node_.send_once(std::move(request), NodeClient::Limit::kNone);
    if (is_silent) {
      node_.resume();
      return "the node does not respond";
    }
    if (response.ok()) return reason_of(*response);
    if (response.error().code() == Code::kTooLarge) outcome_ = response.error();
    return response.error().text();
  }

  std::string reason_of(const curl::Response& response) {
    constexpr int kNoRights = 401;
    has_answer_ = true;
    if (response.status / 100 == 2) return "the stream has ended";
    Status error = refusal(response.status, trimmed(response.body));
    if (response.status == kNoRights) {
      error = invalid("unauthorized: .watch needs a user with the permission query or limited");
    }
    // A proxy may have lost its node.
    if (response.status / 100 != 5) outcome_ = error;
    return error.text();
  }

  // An error ends the stream.
  Status take(const output::EventReader::Event& event) {
    const bool is_unavailable = event.name == "unavailable";
    if (!event.name.empty() && !is_unavailable) return {};
    const Result<output::SqlResponse> response = output::SqlResponse::parse(event.data);
    if (!response.ok()) return finish({Code::kFailed, "unexpected server response"});
    if (is_unavailable) return {Code::kUnavailable, response->error};
    Console& console = session_.console();
    if (std::exchange(is_reconnecting_, false)) console.advise("watching on " + node_.host());
    // Each new stream begins with the current result.
    if (event.data == shown_) return {};
    const std::string error = error_in(*response);
    if (shown_.empty()) {
      if (!error.empty()) return finish(invalid(error));
      console.explain("Watching for changes. Ctrl-C stops.");
    }
    shown_ = event.data;
    show(*response, error);
    const Status flushed = console.flush_file();
    console.flush();
    const bool goes_on =
        flushed.ok() && console.results().wants_more() && !session_.script().is_stopped();
    return goes_on ? Status() : finish(flushed);
  }

  static std::string error_in(const output::SqlResponse& response) {
    for (const output::SqlResult& result : response.results) {
      if (!result.error.empty()) return result.error;
      if (!result.is_table) return "only a query can be watched";
    }
    return response.error;
  }

  void show(const output::SqlResponse& response, const std::string& error) {
    if (error.empty()) {
      for (const output::SqlResult& result : response.results) session_.show(result);
    } else {
      output::SqlResult failed;
      failed.error = error;
      session_.show_result(failed);
    }
    if (session_.console().results_are_for_terminal()) session_.console().write("\n");
  }

  Status finish(Status outcome) {
    outcome_ = std::move(outcome);
    return {Code::kFailed, "the command has ended"};
  }

  Session& session_;
  NodeClient& node_;
  const curl::Request request_;
  std::optional<Status> outcome_;  // of the command; nullopt: it goes on
  std::string shown_;              // the data of the last event that was shown
  bool has_answer_ = false;        // from any host, so the addresses are right
  bool is_reconnecting_ = false;   // and the user knows it
};

}  // namespace

Status watch_query(Session& session, const std::string& argument) {
  const Result<ScriptClient::Texts> statements = statements_in_argument(argument);
  if (!statements.ok()) return statements.error();
  if (statements->empty()) return invalid("usage: .watch SQL");
  if (session.settings().at)
    return invalid("the past does not change: .at now returns to the present");
  if (session.script().is_in_transaction()) {
    return invalid("a live query cannot see the open transaction: run it before or after");
  }
  Console& console = session.console();
  console.flush();
  // A pager would hold back all later results.
  std::string pager = console.pager();
  console.set_pager("");
  Status status = LiveQuery(session, session.script().client().watch_of(*statements)).run();
  console.set_pager(std::move(pager));
  // The terminal has echoed ^C.
  if (session.is_interrupted() && console.is_terminal()) console.write("\n");
  return status;
}

}  // namespace rqlite::shell
