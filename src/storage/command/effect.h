#pragma once

#include <cstdint>

#include "common/base/status.h"
#include "storage/command/result.h"

namespace rqlite::command {

// Whether a write is stored. Every protocol asks effect_of(), so that all tell their clients the
// same. It says nothing about earlier attempts of the client.
enum class Effect : std::uint8_t {
  kNotRun,        // and it never will
  kRolledBack,    // it has run, and nothing of it is stored
  kAsResultsSay,  // it has run, and each statement has succeeded or failed
  kUnknown,       // it may be stored, now or later
};

Effect effect_of(const RequestResult& result);

// Members store and exchange a cancelled write's refusal only as this text.
inline constexpr const char* kCancelled = "the write was cancelled: nothing is stored";
inline bool is_cancelled(const RequestResult& result) {
  return result.is_refused && result.error == kCancelled;
}

// For a write that has got an error in place of a result. Whoever ends a write knows whether its
// entry can be in the log, and says so with Code::kUnknown. No other code leaves any doubt.
inline bool may_be_stored(const Status& failure) { return failure.code() == Code::kUnknown; }
inline Effect effect_of(const Status& failure) {
  return may_be_stored(failure) ? Effect::kUnknown : Effect::kNotRun;
}

}  // namespace rqlite::command
