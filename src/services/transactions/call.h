#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>

#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "common/base/result.h"
#include "services/requests/statements.h"
#include "storage/command/request.h"
#include "storage/command/result.h"
#include "storage/command/user.h"
#include "storage/execution/query.h"
#include "storage/raft/types.h"

namespace rqlite::transactions {

// How a transaction begins.
struct Begin {
  execution::Level level = execution::Level::kWeak;  // of its view
  bool reads_only = false;
  bool native = false;  // as in command::RequestFlags, for all its statements
  command::Session session = {};
  // These need cluster level 4.
  bool script = false;  // as `native`. The reply to its commit has the session, if that has changed
  bool is_interactive = false;  // a person types its statements, and gets more time
  bool is_immediate = false;    // it waits for the write lock before it takes its view

  [[nodiscard]] bool needs_write_lock() const { return is_immediate && !reads_only; }
};

// One request of a client to its transaction, in any protocol.
struct Call {
  enum class End : std::uint8_t { kNone, kCommit, kRollBack };

  std::string name = {};  // empty: the call begins a transaction
  // Of a later call, only `reads_only` counts: it ends a transaction that may write, because the
  // user may not any more.
  Begin begin = {};
  std::string user = {};  // only the user who began a transaction finds it
  // That user as the log gets it; empty below cluster level 4. The first call's limits hold for all
  // statements of the transaction. A later call ends it, unless it rolls back or has the same ones.
  // So does a `request` that carries other limits.
  command::User sender = {};
  // If set, the call is refused unless so many came before it. A rollback is never refused.
  std::optional<std::uint64_t> number = std::nullopt;
  Bytes request = {};    // statements to run first (command/request.h); empty: none
  Nanos timeout{0};      // for these; 0: only that of the transaction
  End end = End::kNone;  // a commit needs all of these to succeed
  std::string key = {};  // the idempotency key of a commit
  // Ends the statements if only_reads(). Between nodes, a closed connection stands for it.
  std::stop_token client_gone = {};

  [[nodiscard]] bool only_reads() const {
    return end == End::kNone && requests::surely_reads(request);
  }
};

// Where a transaction stands after a call.
enum class State : std::uint8_t {
  kOpen,
  kCommitted,
  kRolledBack,  // by the client, or by a statement with OR ROLLBACK
  kConflict,    // nothing is stored; the client should begin again
  kGone,        // it was ended by the server, or before this call, or is not known
  kUnknown,     // it may have been committed, or still be
};

// What is known of the changes of a transaction that is gone.
enum class Stored : std::uint8_t {
  kUnknown,  // no node that remembers it has answered, so an earlier call may have committed it
  kNo,
  kYes,
};

struct Reply {
  State state = State::kGone;
  std::string why = {};  // for the client, with the last three states
  std::string name = {};
  command::RequestResult result = {};  // of the call's statements; its error is that of the commit
  // Of the transaction's log entry, or of the last entry in its view.
  raft::Index index = {};
  std::uint32_t savepoints = 0;  // that are open
  Stored stored =
      Stored::kUnknown;  // with State::kGone. Between nodes, others need cluster level 4
};

// An error means that the call did nothing, except for kUnknown.
using Then = std::function<void(Result<Reply>)>;

// A name is its host's Raft id and 128 random bits, in hexadecimal.
std::string make_name(raft::RaftId host);
std::optional<raft::RaftId> host_in(std::string_view name);

// Between nodes, in protobuf's encoding. The decoders return nullopt for anything else.
Bytes encode(const Call& call);
std::optional<Call> decode_call(BytesView bytes);
Bytes encode(Reply reply);
std::optional<Reply> decode_reply(BytesView bytes);

}  // namespace rqlite::transactions
