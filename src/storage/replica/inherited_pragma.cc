#include "storage/replica/inherited_pragma.h"

#include <chrono>
#include <utility>

#include "common/base/log.h"
#include "storage/command/request.h"
#include "storage/replica/write.h"

namespace rqlite::replica {

void InheritedPragma::look(bool is_in_effect) {
  is_in_effect_ = is_in_effect;
  if (!is_in_effect || clock_.now() < next_attempt_ || !database_.may_write().ok()) return;
  next_attempt_ = later(clock_.now(), std::chrono::seconds(1));
  // A client's new PRAGMA may be on its way, and must stay in effect.
  database_.hold_writes([this](Result<WriteGate::Hold> hold) {
    if (hold.ok() && is_in_effect_) switch_on(*std::move(hold));
  });
}

void InheritedPragma::switch_on(WriteGate::Hold hold) {
  Bytes request;
  command::RequestBuilder(request, {}).begin_statement("PRAGMA foreign_keys=ON");
  database_.write_first(std::move(request), std::move(hold), on_done([](const Status& status) {
                          if (!status.ok()) return;
                          log("store", "foreign keys are enforced again, as the flag -fk says");
                        }));
}

}  // namespace rqlite::replica
