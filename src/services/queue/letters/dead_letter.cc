#include "services/queue/letters/dead_letter.h"

#include <fmt/format.h>
#include <xxhash.h>

#include <algorithm>
#include <utility>

#include "common/base/text.h"
#include "common/sql/shape.h"
#include "common/sql/statements.h"
#include "storage/command/request.h"
#include "storage/sqlite/text/sql_text.h"

namespace rqlite::queue {
namespace {

using command::Effect;
using Key = command::RequestResult::Key;

constexpr std::size_t kErrorBytesMax = 4096;
constexpr std::size_t kLetterHeadBytes = 5;
enum LetterBits : std::uint8_t { kMayHaveBeenStored = 1, kDependsOnStored = 4, kHasAllErrors = 8 };

constexpr BytesView kErrorsUnknown =
    "the errors of its later statements are unknown until a resend";
constexpr BytesView kNotExecuted = "its other statements were rolled back, or not executed";

// How far the results of a request tell what it has stored.
struct RequestShape {
  // For each text with a result. An error does not undo the earlier statements of its text.
  std::vector<bool> has_several_statements;
  std::vector<bool> reads_connection;  // likewise
  // Likewise: it may leave settings or temporary objects, on which any later statement may depend.
  std::vector<bool> changes_connection;
  // Then a statement that has succeeded may be rolled back, and one before an error committed.
  bool controls_transactions = false;
};

// Whether the text may call one of SQLite's functions that report on earlier statements. In a
// string or a comment, such a call only costs the user a confirmation.
bool may_read_connection(BytesView sql) {
  const std::string lower = to_lower(sql);
  for (const BytesView name : {"last_insert_rowid", "changes"}) {
    for (auto at = lower.find(name); at != Bytes::npos; at = lower.find(name, at + 1)) {
      const std::size_t end = lower.find_first_not_of("\"`]( \t\r\n\f", at + name.size());
      // The functions have no arguments, but there may be a comment.
      if (end != Bytes::npos && BytesView(")*/-").find(lower[end]) != Bytes::npos) return true;
    }
  }
  return false;
}

RequestShape request_shape(BytesView request) {
  using enum sql::Keyword;
  RequestShape shape;
  BytesView previous;
  std::size_t count = 0;
  bool reads_connection = false;
  bool changes_connection = false;
  for (command::RequestReader reader(request); reader.next_sql();) {
    if (reader.sql().empty()) continue;
    if (reader.sql().data() != previous.data()) {
      previous = reader.sql();
      reads_connection = may_read_connection(previous);
      changes_connection = sqlite::may_change_session(previous);
      sql::StatementReader statements(reader.sql());
      for (count = 0; const auto each = statements.next(); count++) {
        const sql::Keyword first = sql::first_keyword(each->text);
        shape.controls_transactions |= first == kBegin || first == kCommit || first == kRollback ||
                                       first == kSavepoint || first == kRelease;
        changes_connection |= sql::temporary_object_of(each->text).has_value();
      }
    }
    shape.has_several_statements.push_back(count > 1);
    shape.reads_connection.push_back(reads_connection);
    shape.changes_connection.push_back(changes_connection);
  }
  return shape;
}

// Clients cannot use such a key, because it has a space. Copies of a client's request get the same.
std::string key_for_resending(const FailedRequest& failed, const command::RequestReader& request) {
  if (request.key().empty()) return fmt::format("{:x} {:x}", failed.stream.member, failed.number);
  const BytesView statements = request.statements();
  const XXH128_hash_t hash =
      XXH3_128bits_withSeed(request.key().data(), request.key().size(),
                            XXH3_64bits(statements.data(), statements.size()));
  return fmt::format("{:x} {:x}", hash.high64, hash.low64);
}

command::RequestReader reader_of(BytesView encoded) {
  return command::RequestReader(command::first_request(encoded));
}

// The request with those texts whose results `keeps` names; with all if it is empty.
Bytes part_of(command::RequestReader reader, BytesView key, command::UserView user,
              const std::vector<bool>& keeps = {}) {
  command::RequestFlags flags = reader.flags();
  if (flags.bails) flags.transaction = flags.bails = false;  // see impose_transaction()
  Bytes encoded;
  {
    command::RequestBuilder builder(encoded, flags, key);
    builder.set_user(user);
    for (std::size_t result = 0; reader.next();) {
      if (!keeps.empty() && (reader.sql().empty() || !keeps[result++])) continue;
      command::copy_statement(reader, builder);
    }
  }
  return encoded;
}

}  // namespace

void FailedRequest::set_result(const command::RequestResult& result) {
  BytesView first = result.error;
  BytesView other;
  for (const command::StatementResult& each : result.statements) {
    errors.push_back(!each.error.empty() && !each.is_local);
    if (first.empty() && errors.back()) first = each.error;
    if (other.empty() && errors.back() && result.error.empty() && each.error != first) {
      other = each.error;
    }
  }
  for (std::size_t i = 0; i < result.runs.size() && errors.size() <= encoded.size(); i++) {
    errors.insert(errors.end(), std::min<std::uint64_t>(result.runs[i], encoded.size()),
                  i % 2 == 1);
  }
  // The cluster has kept only the first error of so large a result.
  if (!result.runs.empty() && std::ranges::count(errors, true) > 1) other = kErrorsUnknown;
  other_error = other.substr(0, kErrorBytesMax);
  key = result.key;
  error = first.substr(0, kErrorBytesMax);
  effect = command::effect_of(result);
  is_delivered = !result.is_refused;
  may_have_been_stored = result.has_partial_statement && effect == Effect::kAsResultsSay;
}

bool needs_dead_letter(const command::RequestResult& result) {
  return result.failed_everywhere() && !result.has_lost_results();
}

DeadLetter make_dead_letter(const FailedRequest& failed) {
  DeadLetter letter{
      .number = failed.number, .accepted_ms = failed.accepted_ms, .error = failed.error};
  const BytesView request = command::first_request(failed.encoded);
  const command::RequestReader reader(request);
  const RequestShape shape = request_shape(request);
  const std::vector<bool>& several = shape.has_several_statements;
  const bool is_atomic = reader.flags().transaction || (several.size() == 1 && !several.front());
  std::vector<bool> keeps;
  if (failed.effect != Effect::kAsResultsSay) {
    letter.may_have_been_stored = failed.effect == Effect::kUnknown;
  } else if (shape.controls_transactions ||
             (!is_atomic && failed.errors.size() != several.size())) {
    letter.may_have_been_stored = true;
  } else if (!is_atomic) {
    keeps = failed.errors;
    bool lacks_earlier = false;
    bool lacks_connection_state = false;
    for (std::size_t i = 0; i < keeps.size(); i++) {
      letter.may_have_been_stored |= keeps[i] && several[i];
      letter.depends_on_stored |=
          keeps[i] && (lacks_connection_state || (lacks_earlier && shape.reads_connection[i]));
      lacks_earlier |= !keeps[i];
      lacks_connection_state |= !keeps[i] && shape.changes_connection[i];
    }
  }
  // A client's own transaction fails as one. An imposed one holds back rows that have no fault.
  const bool holds_back = reader.flags().bails && several.size() > 1 && !failed.errors.empty();
  letter.other_error = holds_back ? kNotExecuted : failed.other_error;
  // The original of a duplicate may have had a letter too.
  letter.may_have_been_stored |= failed.may_have_been_stored || failed.key == Key::kReplayed;
  // If the request may not have run, its client may have sent it again with the same key.
  const bool keeps_key = (failed.effect == Effect::kNotRun || failed.effect == Effect::kUnknown) &&
                         failed.key == Key::kFirst && !reader.key().empty();
  letter.encoded = keeps_key
                       ? failed.encoded
                       : part_of(reader, key_for_resending(failed, reader), reader.user(), keeps);
  return letter;
}

bool update_dead_letter(DeadLetter& letter, const FailedRequest& copy) {
  if (copy.is_resolved) return false;
  if (reader_of(copy.encoded).key() != reader_of(letter.encoded).key()) return true;
  DeadLetter rest = make_dead_letter(copy);
  letter.error = std::move(rest.error);
  letter.other_error = std::move(rest.other_error);
  letter.encoded = std::move(rest.encoded);
  letter.may_have_been_stored |= rest.may_have_been_stored;
  letter.depends_on_stored |= rest.depends_on_stored;
  return true;
}

void replace_limits(DeadLetter& letter, command::UserView present) {
  const command::RequestReader reader = reader_of(letter.encoded);
  present.name = reader.user().name;
  letter.encoded = part_of(reader, reader.key(), present);
}

bool is_repeatable(BytesView encoded, const command::RequestResult& result) {
  if (!reader_of(encoded).key().empty()) return result.is_refused;
  FailedRequest failed{.stream = {}, .encoded = Bytes(encoded)};
  failed.set_result(result);
  const DeadLetter letter = make_dead_letter(failed);
  return !letter.may_have_been_stored &&
         command::statements_in(letter.encoded) == command::statements_in(encoded);
}

void append_dead_letter(Bytes& to, const SegmentHeader& header, const DeadLetter& letter) {
  Bytes payload;
  payload +=
      static_cast<char>(kHasAllErrors | (letter.may_have_been_stored ? kMayHaveBeenStored : 0) |
                        (letter.depends_on_stored ? kDependsOnStored : 0));
  const std::string errors =
      letter.other_error.empty() ? letter.error : letter.error + '\0' + letter.other_error;
  append_number(payload, static_cast<std::uint32_t>(errors.size()));
  payload.append(errors).append(letter.encoded);
  append_record(to, header, {letter.number, letter.accepted_ms, payload});
}

std::optional<DeadLetter> decode_dead_letter(const Record& record) {
  if (record.payload.size() < kLetterHeadBytes) return std::nullopt;
  const auto bits = static_cast<std::uint8_t>(record.payload[0]);
  const auto error_bytes = load_number<std::uint32_t>(&record.payload[1]);
  const BytesView rest = record.payload.substr(kLetterHeadBytes);
  if (error_bytes > rest.size() || !command::is_one_request(rest.substr(error_bytes))) {
    return std::nullopt;
  }
  const BytesView encoded = rest.substr(error_bytes);
  BytesView other_error = rest.substr(0, error_bytes);
  const BytesView error = take_until(other_error, '\0');
  if ((bits & kHasAllErrors) == 0 && other_error.empty() &&
      !reader_of(encoded).flags().transaction && command::statements_in(encoded) > 1) {
    other_error = kErrorsUnknown;
  }
  return DeadLetter{.number = record.number,
                    .accepted_ms = record.accepted_ms,
                    .error = std::string(error),
                    .encoded = Bytes(encoded),
                    .may_have_been_stored = (bits & kMayHaveBeenStored) != 0,
                    .depends_on_stored = (bits & kDependsOnStored) != 0,
                    .other_error = std::string(other_error)};
}

}  // namespace rqlite::queue
