#include "storage/command/effect.h"

namespace rqlite::command {

Effect effect_of(const RequestResult& result) {
  // Members store and exchange this case only as its text.
  if (result.error == kOutcomeNotKept) return Effect::kUnknown;
  if (result.is_refused || result.key == RequestResult::Key::kReused) return Effect::kNotRun;
  if (result.is_rolled_back || result.is_undone() || result.conflict) return Effect::kRolledBack;
  return Effect::kAsResultsSay;
}

Effect effect_of(const Status& failure) {
  switch (failure.code()) {
    case Code::kInvalid:
    case Code::kTooLarge:
    case Code::kNotLeader:
    case Code::kNoLeader:
    case Code::kUnavailable:
    case Code::kFull:
    case Code::kDiskFull:
    case Code::kSuperseded:
    case Code::kDenied:
      return Effect::kNotRun;
    case Code::kOk:
    case Code::kDeadline:
    case Code::kUnknown:
    case Code::kFailed:  // other members may have the entry that this one could not store
      break;
  }
  return Effect::kUnknown;
}

}  // namespace rqlite::command
