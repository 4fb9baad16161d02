#pragma once

#include <cstdint>

#include "storage/command/request.h"
#include "storage/command/result.h"
#include "storage/execution/statement_runner.h"
#include "storage/execution/writer.h"
#include "storage/sqlite/error.h"
#include "storage/sqlite/rowids.h"

namespace rqlite::execution {

// A transaction over several requests runs twice: on a branch, where its client sees the results,
// and then on every member, from the log. This file has what both runs must do alike.

// A hash of all that a client is told of a statement, except for its time.
std::uint64_t digest_of(const command::StatementResult& result);

// Runs the statements of one transaction, each with its own random numbers.
class TransactionRunner {
 public:
  // `runner` is one for `writer`. Both must outlive *this.
  TransactionRunner(Writer& writer, StatementRunner& runner, const command::Moment& moment)
      : writer_(writer), runner_(runner), moment_(moment) {}

  // Runs the current statement of `reader` as the transaction's statement `number`, from 0. Returns
  // as StatementRunner::run().
  sqlite::Fault run(const command::RequestReader& reader, command::RequestFlags flags,
                    std::uint64_t number, sqlite::RowidSource& rowids,
                    command::StatementResult& result);

  // The same for a statement of a replayed request, with the rowids that it had.
  sqlite::Fault run_again(const command::RequestReader& reader, std::uint64_t number,
                          command::StatementResult& result);
  // Whether that has given the result of the first run, and left the transaction open. From
  // level 4 on, its new rows must also have the rowids of the first run.
  [[nodiscard]] bool agrees(const command::RequestReader& reader,
                            const command::StatementResult& result) const;

 private:
  Writer& writer_;
  StatementRunner& runner_;
  const command::Moment moment_;
  bool has_other_rowid_ = false;  // a row of the last run_again()
};

}  // namespace rqlite::execution
