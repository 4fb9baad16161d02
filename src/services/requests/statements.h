#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "common/base/bytes.h"
#include "storage/command/request.h"
#include "storage/sqlite/statement.h"

namespace rqlite::requests {

// A client's statements, encoded as in the log (command/request.h).
struct Statements {
  Bytes encoded;
  std::size_t count = 0;
  // Why they must not run, such as "disallowed pragma"; empty if they may.
  std::string forbidden = {};
  std::vector<std::string> copies = {};  // as in sqlite::CheckedText
};

// Whether to change statements so that they run as their authors intend, or to keep them as sent.
// See sql::without_empty_end() and sqlite::take_out_settings(). kAfterSession is
// kToRun for texts of which the first is not a statement, but a session (command/session.h).
enum class Texts { kToRun, kAsSent, kAfterSession };

// Encodes the statements of one request, and checks their texts. Every protocol has to use it:
// members apply all entries of the log.
class StatementsWriter {
 public:
  // `key`, if not empty, is the request's idempotency key.
  explicit StatementsWriter(command::RequestFlags flags, BytesView key = {},
                            Texts texts = Texts::kToRun)
      : texts_(texts),
        stops_at_errors_(flags.bails || flags.is_all_or_nothing),
        builder_(std::in_place, written_.encoded, flags, key) {}

  // As the methods of command::RequestBuilder.
  void set_session(const command::Session& session) { builder_->set_session(session); }
  void set_user(command::UserView user) { builder_->set_user(user); }
  void begin_statement(BytesView sql);
  void add_value(const sqlite::ValueView& value) {
    if (has_statement()) builder_->add_value(value);
  }
  void add_name(BytesView name) {
    if (has_statement()) builder_->add_name(name);
  }

  // Call it last, and once.
  Statements finish();

 private:
  void take_session(BytesView text);
  void check_order_of_copies(BytesView sql);
  [[nodiscard]] bool has_statement() const { return written_.count > 0; }

  Texts texts_;
  const bool stops_at_errors_;
  bool has_copied_ = false;  // an earlier statement is a VACUUM INTO
  Statements written_;
  std::optional<command::RequestBuilder> builder_;
  Bytes last_sql_;  // as it was sent
  Bytes to_run_;    // the text to run instead; empty: last_sql_ itself
};

// Whether the encoded request has statements, and stores nothing with any schema. A node may abort
// a forwarded request whose client has disconnected only if this is true.
bool surely_reads(BytesView request);

// Why the statements must not be written, as text for the client; empty if they may. `copies` is
// the folder for the files of VACUUM INTO. If it is empty, no statement may create a file.
std::string refusal(const Statements& statements, const std::string& copies);

}  // namespace rqlite::requests
