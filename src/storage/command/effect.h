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
// For a write that has got an error in place of a result: kNotRun or kUnknown.
Effect effect_of(const Status& failure);

inline bool may_be_stored(const Status& failure) { return effect_of(failure) == Effect::kUnknown; }

}  // namespace rqlite::command
