#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/base/bytes.h"
#include "services/queue/spool/spool_segment.h"
#include "storage/command/effect.h"
#include "storage/command/level.h"
#include "storage/command/request.h"
#include "storage/command/result.h"

namespace rqlite::queue {

// A queued request that has failed, with as much of its result as its dead letter needs.
struct FailedRequest {
  StreamId stream;
  std::uint64_t number = 0;
  std::int64_t accepted_ms = 0;
  Bytes encoded;
  std::uint64_t resends = 0;  // the number of the dead letter that it repeats; 0: none
  std::string error = {};     // the first one
  command::Effect effect = command::Effect::kAsResultsSay;
  bool is_delivered = true;  // the failure is the request's own, and not one of its delivery
  bool is_resolved = false;  // it repeats a dead letter, and has succeeded
  command::RequestResult::Key key = command::RequestResult::Key::kFirst;
  // With kAsResultsSay: whether each result has an error. Empty if the request has no results.
  std::vector<bool> errors = {};
  bool may_have_been_stored = false;
  std::string other_error = {};  // as in DeadLetter

  // Sets all that follows from the result.
  void set_result(const command::RequestResult& result);
};

// Whether a request with this result may lack some of its statements.
bool needs_dead_letter(const command::RequestResult& result);

// The part of a failed request that was not stored.
struct DeadLetter {
  std::uint64_t number = 0;
  std::int64_t accepted_ms = 0;
  std::string error;
  // One request of command/request.h. It has an idempotency key, so that it is stored
  // once if it is resent twice.
  Bytes encoded = {};
  bool may_have_been_stored = false;  // in whole or in part
  // It may depend on what earlier statements did to its connection, and these are left out.
  bool depends_on_stored = false;
  // Empty if `error` explains all of its statements. Otherwise the first error that differs from
  // it, or why the node cannot name one.
  std::string other_error = {};

  // Its sender, as a view into `encoded`.
  [[nodiscard]] command::UserView user() const {
    return command::RequestReader(command::first_request(encoded)).user();
  }

  friend bool operator==(const DeadLetter&, const DeadLetter&) = default;
};

// Keeps the failed statements, or the whole transaction. If the result does not prove which
// statements are stored, keeps all that may be missing, and says so.
DeadLetter make_dead_letter(const FailedRequest& failed);

// Updates a letter with the outcome of its copy. Returns false if nothing of it remains. The letter
// keeps its number, and gets another key. So an outcome that is reported twice counts once.
bool update_dead_letter(DeadLetter& letter, const FailedRequest& copy);

// Lets the letter run under other limits of its user. Precondition: it has limits.
void replace_limits(DeadLetter& letter, command::UserView present);

// Whether the client of a failed request may send it again as it is: nothing of it is stored, and
// no idempotency key would only repeat the error.
bool is_repeatable(BytesView encoded, const command::RequestResult& result);

// Makes a request a transaction although its client has not asked for that, so that the client can
// repeat it. Its dead letter is no transaction, or one bad row would hold back the others for good.
// The mark is `bails`, which survives in the spool and has no effect outside scripts.
inline void impose_transaction(command::RequestFlags& flags) {
  flags.bails = !flags.transaction;
  flags.transaction = true;
}

// The payload of a dead letter's record: u8 flags (1 may_have_been_stored, 2 ignored, 4
// depends_on_stored, 8 the errors are complete), u32 length of the errors, the error and, after a
// NUL byte, the other error if there is one, then the request. Releases up to 0.8.0 do not set the
// flag 8, and show both errors as one text.
void append_dead_letter(Bytes& to, const SegmentHeader& header, const DeadLetter& letter);
std::optional<DeadLetter> decode_dead_letter(const Record& record);

}  // namespace rqlite::queue
