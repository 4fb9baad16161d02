#pragma once

#include "api/monitoring/writers.h"
#include "common/base/clock.h"
#include "services/restore/service.h"

namespace rqlite::monitoring {

// Shows automatic backups and restores, as a component (components.h).
class Backups {
 public:
  // Both must outlive *this.
  Backups(const restore::Service& service, const Clock& clock) : service_(service), clock_(clock) {}

  void add_to(JsonTree& tree) const;
  void add_to(MetricsText& text) const;
  void add_to(CounterMaps& maps) const;

 private:
  const restore::Service& service_;
  const Clock& clock_;
};

}  // namespace rqlite::monitoring
