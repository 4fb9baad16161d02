#include "storage/command/effect.h"

namespace rqlite::command {

Effect effect_of(const RequestResult& result) {
  // Members store and exchange this case only as its text.
  if (result.error == kOutcomeNotKept) return Effect::kUnknown;
  if (result.is_refused || result.key == RequestResult::Key::kReused) return Effect::kNotRun;
  if (result.is_rolled_back || result.is_undone() || result.conflict) return Effect::kRolledBack;
  return Effect::kAsResultsSay;
}

}  // namespace rqlite::command
