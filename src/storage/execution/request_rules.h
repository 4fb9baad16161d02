#pragma once

#include <cstdint>
#include <string_view>

#include "storage/command/level.h"
#include "storage/command/request.h"
#include "storage/sqlite/error.h"
#include "storage/sqlite/text/missing_extension.h"

namespace rqlite::execution {

// Why a request runs.
enum class Purpose : std::uint8_t {
  kApply,    // a member applies its entry
  kHistory,  // it runs again, on a copy of a past database
  kTrial,    // a preflight or a dry run: its changes are discarded
};

// Whether a request has the connection to itself, or runs in a transaction of the server's.
enum class Placement : std::uint8_t { kAlone, kInGroup };

// How the statements of one request run. All of it is decided before the first one.
struct RequestRules {
  bool in_group;
  // The request is one transaction, which its first error ends.
  bool is_atomic;

  // Whether a statement that does not compile is such an error.
  bool compile_error_ends_transaction;
  // An error that only this member has, such as a failed VACUUM INTO, affects no other statement.
  bool ignores_local_errors;
  // A statement is skipped when the time or the budget is used up. Unless that ends the request,
  // each later statement gets an error, too.
  bool skip_ends_request;
  // If a limit rolls back the client's own transaction, the later statements are skipped. In
  // "BEGIN", a, b, c, "COMMIT", a value of b that is too large would otherwise store c without a.
  bool skips_after_forced_rollback;
  // See command::RequestResult::has_partial_statement.
  bool reports_partial_statement;

  // Alone, each statement would commit by itself. The request leaves its group where that matters.
  bool imitates_autocommit;

  // VACUUM INTO does nothing, because no rollback would remove its file.
  bool skips_copies;
  bool logs_slow_statements;
  bool logs_exceeded_budget;
};

constexpr RequestRules rules_for(command::RequestFlags flags, std::uint32_t level, Purpose purpose,
                                 Placement placement) {
  const bool in_group = placement == Placement::kInGroup;
  const bool is_atomic = flags.transaction;
  const bool is_strict = command::has_strict_errors(level);
  return {
      .in_group = in_group,
      .is_atomic = is_atomic,
      .compile_error_ends_transaction = is_strict || flags.native,
      .ignores_local_errors = is_strict,
      .skip_ends_request = is_atomic || flags.script,
      .skips_after_forced_rollback = is_strict && !in_group && !is_atomic,
      .reports_partial_statement = command::has_detailed_outcomes(level) && !is_atomic,
      .imitates_autocommit = in_group && !is_atomic,
      // In a replayed transaction, it has to fail as it did on the branch.
      .skips_copies = purpose != Purpose::kApply && !flags.replayed,
      .logs_slow_statements = purpose == Purpose::kApply,
      .logs_exceeded_budget = purpose == Purpose::kApply,
  };
}

// Whether a script ends at this error, on the writer and on a reader alike.
inline bool ends_script(command::RequestFlags flags, sqlite::ErrorCodes codes,
                        std::string_view error, bool in_own_transaction) {
  return flags.bails || flags.is_all_or_nothing || in_own_transaction ||
         sqlite::is_server_error(codes.extended) || sqlite::lacks_extension(error);
}

}  // namespace rqlite::execution
