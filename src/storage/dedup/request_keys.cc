#include "storage/dedup/request_keys.h"

#include <ranges>
#include <utility>

#include "common/base/check.h"
#include "storage/command/level.h"

namespace rqlite::dedup {

using command::RequestResult;
using Sparing = KeptOutcome::Sparing;

namespace {

// No key has a line break, so this equals neither another user's key nor one without an owner.
Bytes key_with_owner(const command::RequestReader& request) {
  Bytes key(request.key());
  key += '\n';
  key += request.user().name;
  return key;
}

}  // namespace

std::optional<RequestResult> RequestKeys::find(const command::RequestReader& request) const {
  if (request.key().empty()) return std::nullopt;
  const Bytes own = key_with_owner(request);
  return find(by_key_.contains(own) ? BytesView(own) : request.key(), fingerprint_of(request));
}

void RequestKeys::add(const command::RequestReader& request, const command::Header& entry,
                      const RequestResult& result) {
  if (!command::keys_belong_to_users(entry.level))
    return add(request.key(), fingerprint_of(request), result);
  add(key_with_owner(request), fingerprint_of(request), result, raft::Index(entry.index),
      command::shares_keys_among_users(entry.level) ? Sparing::kLater : Sparing::kNever);
}

std::optional<RequestResult> RequestKeys::find(BytesView key,
                                               const Fingerprint& fingerprint) const {
  const auto found = by_key_.find(key);
  if (found == by_key_.end()) return std::nullopt;
  const KeptOutcome outcome = read_record(*found->second).value();
  if (outcome.fingerprint != fingerprint) {
    RequestResult reused;
    reused.key = RequestResult::Key::kReused;
    reused.error = "the idempotency key was used for another request";
    return reused;
  }
  std::optional<RequestResult> result = command::decode_result(outcome.result);
  CHECK(result.has_value());
  result->key = RequestResult::Key::kReplayed;
  result->index = outcome.index.value();
  return result;
}

void RequestKeys::add(BytesView key, const Fingerprint& fingerprint, const RequestResult& result,
                      raft::Index index, Sparing sparing) {
  const Bytes encoded = kept_result(result, limits_.result_bytes);
  KeptOutcome outcome;
  outcome.key = key;
  outcome.index = index;
  outcome.fingerprint = fingerprint;
  outcome.sparing = sparing;
  outcome.result = encoded;
  OutcomeRecord record = make_record(outcome);
  outcome = read_record(*record).value();
  keep(std::move(record), outcome);
}

void RequestKeys::keep(OutcomeRecord record, const KeptOutcome& outcome) {
  // The replay of an archive may still know a key that its cluster had dropped.
  if (by_key_.contains(outcome.key)) return;
  KeptKey key{std::move(record), outcome.key, ++last_number_, outcome.sparing != Sparing::kNever};
  remember(key);
  if (outcome.sparing == Sparing::kNow) {
    spared_.add(std::move(key));
  } else {
    newest_bytes_ += key.record->size();
    newest_.push_back(key);
    changes_.push_back({Change::Kind::kAdded, std::move(key)});
  }
  trim();
}

void RequestKeys::trim() {
  while (newest_.size() > limits_.keys || (newest_bytes_ > limits_.bytes && newest_.size() > 1)) {
    KeptKey oldest = std::move(newest_.front());
    newest_.pop_front();
    newest_bytes_ -= oldest.record->size();
    const auto kind = oldest.may_be_spared ? Change::Kind::kSpared : Change::Kind::kDroppedNewest;
    oldest.may_be_spared ? spared_.add(oldest) : forget(oldest);
    changes_.push_back({kind, std::move(oldest)});
  }
  while (size() - newest_.size() > limits_.spared_keys ||
         spared_.counted_bytes() > limits_.spared_bytes) {
    changes_.push_back({Change::Kind::kDroppedSpared, spared_.take_next()});
    forget(changes_.back().key);
  }
}

void RequestKeys::remember(const KeptKey& key) {
  by_key_.emplace(key.key, key.record.get());
  bytes_ += key.record->size();
}

void RequestKeys::forget(const KeptKey& key) {
  by_key_.erase(key.key);
  bytes_ -= key.record->size();
}

std::vector<OutcomeRecord> RequestKeys::commit() {
  // Also those that are dropped by now: a replay of the records must drop the same other keys.
  std::vector<OutcomeRecord> records;
  for (Change& each : changes_) {
    if (each.kind == Change::Kind::kAdded) records.push_back(std::move(each.key.record));
  }
  changes_.clear();
  return records;
}

void RequestKeys::roll_back() {
  for (Change& each : std::views::reverse(changes_)) undo(std::move(each));
  changes_.clear();
}

void RequestKeys::undo(Change change) {
  KeptKey& key = change.key;
  switch (change.kind) {
    case Change::Kind::kAdded:
      forget(key);
      newest_bytes_ -= key.record->size();
      return newest_.pop_back();
    case Change::Kind::kDroppedSpared:
      remember(key);
      return spared_.add(std::move(key));
    case Change::Kind::kSpared:
      spared_.take_newest(key.user());
      break;
    case Change::Kind::kDroppedNewest:
      remember(key);
      break;
  }
  newest_bytes_ += key.record->size();
  newest_.push_front(std::move(key));
}

std::vector<OutcomeRecord> RequestKeys::records() const {
  CHECK(changes_.empty());
  std::vector<OutcomeRecord> records;
  records.reserve(size());
  // Without the mark, a restore could count a small one among the newest again. The mark does not
  // change the size of a record.
  for (const KeptKey* each : spared_.all()) {
    KeptOutcome outcome = read_record(*each->record).value();
    outcome.sparing = Sparing::kNow;
    records.push_back(make_record(outcome));
  }
  for (const KeptKey& each : newest_) records.push_back(each.record);
  return records;
}

void RequestKeys::clear() {
  by_key_.clear();
  newest_.clear();
  spared_.clear();
  changes_.clear();
  bytes_ = newest_bytes_ = 0;
}

void RequestKeys::restore(OutcomeRecord record, const KeptOutcome& outcome) {
  keep(std::move(record), outcome);
  changes_.clear();
}

}  // namespace rqlite::dedup
