#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/result.h"
#include "tools/output/results.h"
#include "tools/output/row_stream.h"
#include "tools/shell/node_client.h"
#include "tools/shell/settings.h"

namespace rqlite::shell {

// Sends statements to a node as one connection would run them. It keeps the session, which each
// request takes along, and the name of a transaction that is open on the server.
//
// An error means that there are no results. With kUnknown and kUnavailable, the statements may
// have run.
class ScriptClient {
 public:
  using Texts = std::vector<std::string_view>;
  using Response = Result<output::SqlResponse>;

  // Returns who takes the rows of a large result while they arrive; empty: they are collected.
  using TakerOfRows = std::function<output::RowStream::OnRows()>;

  // The references must outlive *this. If run(), run_plainly() or run_at() gets one SELECT, its
  // result lacks the rows that were taken.
  ScriptClient(NodeClient& node, const Settings& settings, TakerOfRows taker_of_rows)
      : node_(node), settings_(settings), taker_of_rows_(std::move(taker_of_rows)) {}

  enum class Mode : std::uint8_t {
    // The server refuses the first commit after which it could not return the session.
    kOneByOne,
    // An error undoes all statements. Temporary tables may have any size in between.
    kAtomic,
    kAtomicAndLast,  // and also at the end
  };
  // Runs statements that leave no transaction open, up to the first error that all members have. A
  // response that is_undone has failed at its last result, or if it has none, because the session
  // was too large.
  Response run(const Texts& statements, Mode mode);

  // Runs queries of the shell's own, with the session or transaction if there is one, and returns
  // the first value of all their rows. `before`, if not empty, runs first and is undone; if it
  // fails, there are no values. Without sessions, the queries see only what is committed: there, an
  // undone request would change last_insert_rowid() and changes() for the next one.
  Result<std::vector<std::string>> ask(const Texts& queries, const Texts& before = {});

  // A transaction on the server. `statement` may be empty. Only roll_back() ends a transaction for
  // certain: afterwards, see is_in_transaction().
  Status begin();
  Response add(std::string_view statement);
  Response commit(std::string_view statement);
  void roll_back();
  // Makes last_insert_rowid() and changes() of the transaction outlast its rollback, as in SQLite.
  void keep_counters();
  [[nodiscard]] bool is_in_transaction() const { return !transaction_.empty(); }

  // A request for the JSON list `statements`, with the session if that matters. The session stays
  // as it is.
  [[nodiscard]] curl::Request request_for(Bytes statements) const;
  [[nodiscard]] curl::Request dry_run_of(Texts statements) const;
  [[nodiscard]] curl::Request watch_of(const Texts& queries) const {
    return request_to("db/watch", queries);
  }

  // Runs a statement on a past state, without the session. A write is an error.
  Response run_at(const PastTarget& target, std::string_view statement);

  // Why run() and begin() cannot work, once one of them has found that out. Empty until then.
  [[nodiscard]] const std::string& why_no_sessions() const { return why_no_sessions_; }
  // Runs statements by the routes of rqlite, without the session: one, or a transaction.
  Response run_plainly(const Texts& statements, bool is_transaction);

  // The Raft indexes of the newest requests that this shell has had stored. Some may have changed
  // nothing. 0 stands for those without an index.
  [[nodiscard]] std::set<std::uint64_t>& own_writes() { return own_writes_; }
  // For the response to a request_for().
  void note_write(const Result<curl::Response>& response);

  // Whether the session has temporary objects, or settings other than that for foreign keys.
  [[nodiscard]] bool has_setup() const { return session_.find('\n') != std::string::npos; }
  // The SQL that restores them.
  [[nodiscard]] std::string_view setup() const {
    return has_setup() ? std::string_view(session_).substr(session_.find('\n') + 1) : "";
  }
  // Whether a statement may act otherwise without the session.
  [[nodiscard]] bool has_state() const {
    return has_setup() || !(session_.empty() || session_.ends_with("default"));
  }
  [[nodiscard]] std::size_t session_bytes() const { return session_.size(); }

 private:
  [[nodiscard]] curl::Request request_to(std::string url, const Texts& texts) const;
  // For the routes that rqlite does not have.
  Result<curl::Response> send_with_session(const std::string& url, Texts statements,
                                           output::RowStream::OnRows on_rows = nullptr);
  [[nodiscard]] output::RowStream::OnRows taker_for(const Texts& statements) const;
  Response call(const std::string& action, std::string_view statement);
  Response keep_session(Response response);

  NodeClient& node_;
  const Settings& settings_;
  const TakerOfRows taker_of_rows_;
  std::string session_;  // as in command/session.h
  std::string transaction_;
  std::uint64_t view_index_ = 0;  // of the state that the transaction reads
  std::string why_no_sessions_;
  std::set<std::uint64_t> own_writes_;
};

// The error for a response with this status: "server responded with 503 Service Unavailable: …".
Status refusal(int status, std::string_view why);

// The error for a write while `.at` is set.
Status past_is_read_only();

// The results in a response with status 200. An error of the whole request is an error.
Result<output::SqlResponse> results_in(Result<curl::Response> response);

}  // namespace rqlite::shell
