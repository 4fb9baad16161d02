#pragma once

#include <cstdint>
#include <optional>
#include <protozero/pbf_reader.hpp>
#include <protozero/pbf_writer.hpp>
#include <string>
#include <vector>

#include "common/base/bytes.h"
#include "storage/command/session.h"
#include "storage/command/user.h"
#include "storage/sqlite/statement.h"

namespace rqlite::command {

// How to execute a request: what the client asked for and every member needs to know. Each flag
// has a row in the table of request.cc.
struct RequestFlags {
  bool transaction = false;  // all or nothing
  bool timings = false;      // results include the time that each statement took
  // Reading statements return their rows. Below level 4, one that does not compile does not end a
  // transaction.
  bool unified = false;
  bool qualify_columns = false;  // columns of reads are named "table.column"
  // With `unified`: parameters and results are those of SQLite's own API. Each parameter needs
  // exactly one value, types are as declared, and only a statement that changes rows counts them.
  // Every error ends a transaction; that of its commit is one more result.
  bool native = false;
  // With `transaction` and `unified`: the request has run on a branch. It commits only if each
  // statement gives the same result again.
  bool replayed = false;
  // The statements do not run: each result is a description (execution/description.h).
  bool describes = false;
  // From level 4 on, with `unified`: the statements are a part of a script. An error inside a
  // transaction rolls that back and ends the request. Only a statement that changes rows counts
  // them. The result has the session for the next part.
  bool script = false;
  bool bails = false;  // with `script`: every error ends the request
  // With `script`: the request is undone if it leaves more temporary data than a session can hold.
  // Without this flag, the session is lost then. Unless the request is all or nothing, the first
  // commit of too much data is its end.
  bool keeps_session = false;
  // With `script`: every error ends the request and undoes all of it, also what it has committed.
  bool is_all_or_nothing = false;
  // From level 5 on: each statement inserts a JSON object into one column. Keys that name other
  // columns of the table go there instead (execution/key_spreader.h).
  bool spreads_keys = false;
  // A coding agent has sent it through a tool of MCP. A name in double quotes is then never a
  // string, and the result of a script has its changes. In the log from level 6 on.
  bool is_of_tool = false;
  // From level 9 on: the statements may change shadow tables. Only a load sets it, for a text that
  // the server has written (sqlite/text/shell_dump.h).
  bool fills_shadow_tables = false;

  // Whether the request's Session takes the place of that which all others share.
  [[nodiscard]] bool has_own_session() const { return native || replayed || script; }

  friend bool operator==(const RequestFlags&, const RequestFlags&) = default;
};

// The lowest cluster level whose entries may have these flags.
std::uint32_t level_needed(RequestFlags flags);
// Those in which two requests with one idempotency key must not differ.
std::uint32_t fingerprint_bits(RequestFlags flags);
// For the statements of one call of a transaction, while they run on its branch.
RequestFlags flags_on_branch(RequestFlags of_call, RequestFlags of_transaction);

// When a replayed request began on its branch.
struct Moment {
  std::int64_t unix_milliseconds = 0;  // the current time of all its statements
  std::uint64_t seed = 0;              // of the first one's random numbers; 1 more for each next
  std::uint64_t index = 0;             // of the last entry that the branch had
};

// The rowids that new rows of a table got: `first`, `first` + 1, and so on.
struct RowidRun {
  std::string table;
  std::int64_t first = 0;
  std::uint64_t count = 0;

  friend bool operator==(const RowidRun&, const RowidRun&) = default;
};

// What a statement of a replayed request did on its branch.
struct Trace {
  std::optional<std::uint64_t> digest = std::nullopt;  // of its result; nullopt: any will do
  bool qualify_columns = false;                        // in place of the request's flag
  bool only_reads = false;                             // it has no effect on later statements
  std::vector<RowidRun> rowids = {};
};

// The wire format of a client's write request, in protobuf encoding. It is created once, from the
// body of the HTTP request, and is then used unchanged in the queue, in the log and between nodes.
//
//   Request                            Statement
//     3 bytes   idempotency key          1 bytes    SQL; absent: as in the statement before
//     1 varint  flags                    2 varint   a parameter: NULL
//     2 bytes   Statement, repeated      3 sint64   a parameter: INTEGER
//     4 bytes   why it is not to run     4 double   a parameter: REAL
//     5 varint  of its statements, how   5 bytes    a parameter: TEXT
//               many run at most         6 bytes    a parameter: BLOB
//   of the Moment:                       7 bytes    name of the parameter that follows
//     6 sint64  unix_milliseconds      of the Trace:
//     7 fixed64 seed                     8 fixed64  digest
//     8 varint  index                    9 varint   1 qualify_columns, 2 only_reads
//   of the Session:                     10 bytes    RowidRun, repeated: 1 bytes table,
//     9 bool    foreign_keys                        2 sint64 first, 3 varint count
//    10 sint64  last_insert_rowid
//    11 sint64  changes
//   from level 4 on:
//    12 varint  steps on its branch
//    13 bytes   setup of the Session
//    14 bytes   name of the user
//    15 bytes   limits of the user
//   from level 8 on:
//    16 varint  time limit of the user, in milliseconds
//   The table in request.cc has the bits of the flags.
//   From level 4 on, field 6 alone is the time at which a write queue accepted the request.
//   The order of fields matters: parameters of all types are in their order, and all other fields
//   of a request precede its statements.
//
// A batch is a sequence of requests, each in a field kRequestField, so concatenating two encoded
// batches merges them.
inline constexpr protozero::pbf_tag_type kRequestField = 10;

// Appends one encoded request to `to`. The destructor completes the request.
class RequestBuilder {
 public:
  // A request with a non-empty `key` is executed once, however often it is received.
  RequestBuilder(Bytes& to, RequestFlags flags, BytesView key = {});
  ~RequestBuilder();
  RequestBuilder(const RequestBuilder&) = delete;
  RequestBuilder& operator=(const RequestBuilder&) = delete;

  // These come before the first statement.
  void set_session(const Session& session);
  void set_user(UserView user);  // precondition: it is empty, or the cluster is at level 4
  void set_moment(const Moment& moment);
  void set_branch_steps(std::uint64_t steps);

  // Ends the previous statement. Text after a NUL, which SQLite would ignore, is dropped.
  void begin_statement(BytesView sql);
  // For the current statement, in order. add_name() precedes the value that it names.
  void add_value(const sqlite::ValueView& value);
  void add_name(BytesView name);
  void add_trace(const Trace& trace);

  [[nodiscard]] std::size_t statements() const { return statements_; }

 private:
  void end_statement();

  protozero::pbf_writer batch_;
  protozero::pbf_writer request_;
  std::optional<protozero::pbf_writer> statement_;  // the one being written
  bool statement_is_empty_ = false;                 // as yet
  Bytes last_sql_;
  std::size_t statements_ = 0;
};

// Appends a request without statements, as a placeholder that does nothing.
void append_empty_request(Bytes& to);

// A batch with a placeholder for a request that cannot be stored. It only fails with `why`.
Bytes refused_request(BytesView why);

// Appends `request`, the content of one kRequestField. With `runs_max`, only so many of its
// statements run: its time was up before the others.
void append_request(Bytes& to, BytesView request,
                    const std::optional<std::uint64_t>& runs_max = std::nullopt);
// The same for `batch`, which holds one request.
Bytes limited_to(BytesView batch, std::size_t runs_max);
// Appends the one request in `batch` with the current time for its statements. From level 4 on.
void append_with_time(Bytes& to, BytesView batch, std::int64_t unix_milliseconds);

// Calls `is_it` with the content of each request in `batch` until it returns true; whether it did.
template <typename Predicate>
bool any_request(BytesView batch, const Predicate& is_it) {
  try {
    protozero::pbf_reader reader(batch.data(), batch.size());
    while (reader.next(kRequestField)) {
      const protozero::data_view view = reader.get_view();
      if (is_it(BytesView(view.data(), view.size()))) return true;
    }
  } catch (const protozero::exception&) {
    return false;
  }
  return false;
}

// The content of the first request in `batch`; empty if there is none.
BytesView first_request(BytesView batch);

// The number of statements in `batch`; if it is malformed, in its readable part.
std::size_t statements_in(BytesView batch);

// Whether `bytes`, which come from another node, consist of one or more requests and nothing else.
bool is_batch(BytesView bytes);
// Whether they consist of exactly one.
bool is_one_request(BytesView bytes);

// A parameter of a statement; views into the encoded request.
struct Parameter {
  BytesView name;  // without prefix; empty: positional
  sqlite::ValueView value;
};

// Reads the statements of one encoded request in order.
class RequestReader {
 public:
  // `request` is the content of one kRequestField and must outlive the reader. If it is not a
  // request, or has something that this release does not know, ok() is false and no other result
  // may be used.
  explicit RequestReader(BytesView request);

  [[nodiscard]] bool ok() const { return ok_; }
  [[nodiscard]] RequestFlags flags() const { return flags_; }
  // Empty if the request has none.
  [[nodiscard]] BytesView key() const { return key_; }
  // All statements in encoded form, which is equal if and only if the statements are.
  [[nodiscard]] BytesView statements() const { return statements_; }
  // If not empty, the request must not run, and this is its error.
  [[nodiscard]] BytesView refusal() const { return refusal_; }
  // Only this many statements run; the time was up before the others.
  [[nodiscard]] std::uint64_t runs_max() const { return runs_max_; }
  [[nodiscard]] const Session& session() const { return session_; }
  [[nodiscard]] UserView user() const { return user_; }
  [[nodiscard]] const Moment& moment() const { return moment_; }
  // How many steps a replayed request took on its branch; nullopt: it does not say.
  [[nodiscard]] std::optional<std::uint64_t> branch_steps() const { return branch_steps_; }
  // The number of statements that are left and readable, but at most `limit`.
  [[nodiscard]] std::size_t count_up_to(std::size_t limit) const;

  // Moves to the next statement. Returns false at the end, or if the request is malformed.
  bool next();
  // The same, but reads only sql(), which is faster.
  bool next_sql();
  // The same, but may skip statements that repeat the current text.
  bool next_text();
  [[nodiscard]] BytesView sql() const { return sql_; }
  [[nodiscard]] const std::vector<Parameter>& parameters() const { return parameters_; }
  [[nodiscard]] const Trace& trace() const { return trace_; }

 private:
  void read_statement(BytesView statement);

  BytesView rest_;  // of the statements
  bool ok_ = true;
  RequestFlags flags_;
  BytesView key_;
  BytesView statements_;
  BytesView refusal_;
  std::uint64_t runs_max_ = UINT64_MAX;
  Session session_;
  UserView user_;
  Moment moment_;
  std::optional<std::uint64_t> branch_steps_;
  BytesView sql_;
  std::vector<Parameter> parameters_;
  Trace trace_;
};

// Begins a statement in `to` with the text and the parameters of the current one of `from`.
void copy_statement(const RequestReader& from, RequestBuilder& to);

}  // namespace rqlite::command
