#include "storage/dedup/packed_keys.h"

#include <algorithm>
#include <ranges>
#include <string>

#include "storage/command/result.h"

namespace rqlite::dedup {

Bytes pack_keys(std::vector<OutcomeRecord> records, std::size_t results_bytes_max) {
  constexpr std::size_t kSmallResultBytes = 256;
  std::size_t results_bytes = 0;
  for (OutcomeRecord& record : std::views::reverse(records)) {
    KeptOutcome outcome = read_record(*record).value();
    results_bytes += outcome.result.size();
    if (results_bytes <= results_bytes_max || outcome.result.size() <= kSmallResultBytes) continue;
    const Bytes fact =
        kept_result(command::decode_result(outcome.result).value(), kSmallResultBytes);
    outcome.result = fact;
    record = make_record(outcome);
  }
  return frames_of(records);
}

std::vector<OutcomeRecord> without_rows(std::vector<OutcomeRecord> records) {
  const auto has_rows = [](const command::StatementResult& each) { return each.rows != nullptr; };
  for (OutcomeRecord& record : records) {
    KeptOutcome outcome = read_record(*record).value();
    command::RequestResult result = command::decode_result(outcome.result).value();
    // The session of a script has the rows of its temporary tables.
    if (result.session.empty() && std::ranges::none_of(result.statements, has_rows)) continue;
    if (outcome.kind == KeptOutcome::Kind::kQueued) {
      // Its dead letter must know which of the statements have failed.
      for (command::StatementResult& each : result.statements) each.rows = nullptr;
    } else {
      result = {
          .statements = {},
          .error = std::string(result.ok() ? command::kResultsNotKept : result.first_error())};
    }
    const Bytes fact = command::encode_result(result);
    outcome.result = fact;
    record = make_record(outcome);
  }
  return records;
}

std::optional<std::vector<OutcomeRecord>> unpack_keys(BytesView packed, raft::Index index) {
  std::vector<OutcomeRecord> records;
  const bool is_valid = read_frames(packed, [&](BytesView record) {
    std::optional<KeptOutcome> outcome = read_record(record);
    if (!outcome || outcome->kind != KeptOutcome::Kind::kKeyed) return false;
    outcome->index = index;
    records.push_back(make_record(*outcome));
    return command::decode_result(outcome->result).has_value();
  });
  if (!is_valid) return std::nullopt;
  return records;
}

}  // namespace rqlite::dedup
