#pragma once

#include <cstddef>
#include <functional>
#include <string>

#include "common/base/result.h"
#include "services/undo/live.h"
#include "services/undo/plan/plan.h"
#include "storage/sqlite/text/sql_writer.h"

namespace rqlite::undo {

// The final request of an undo begins with this and the name of the write, which history shows.
inline constexpr std::string_view kUndoComment = "/* undo ";

// Takes the staged rows to the live database, and runs `transaction` there. Up to about
// `batch_bytes`, that is one request. More rows go ahead in requests of that size, each after the
// success of the one before. Errors are those of Live::write(), but only the transaction can end
// with kUnknown. `prelude` is called just before the last request, and returns statements that
// precede the transaction in it. Nothing is sent unless Live::claim_space() agrees.
Result<Live::Written> send(const Plan& plan, const Script& transaction,
                           const std::function<Script()>& prelude, const std::string& write,
                           std::size_t batch_bytes, Live& live);

// The same as one SQL text.
Status write_as_text(const Plan& plan, const Script& transaction, const std::string& write,
                     const sqlite::TextSink& sink);

}  // namespace rqlite::undo
