#pragma once

#include <deque>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "deployments/container.h"

namespace rqlite::deployments {

// Logs `why`, and ends the process with status 1.
[[noreturn]] void fail(const std::string& why);

// Watches the containers from outside, as their clients and operators do, and fails unless:
//
// - Two containers take writes at once only if faults have hidden a new cluster's start from one of
//   them. The new cluster then warns.
// - The last restore has all writes of a volume whose container has exited with status 0.
// - A write that the last restore lacks is still on its volume.
// - The last restore has the idempotency keys of exactly the writes that it has, unless there is no
//   archive, or a backup was stored without its base.
class Ledger {
 public:
  explicit Ledger(std::deque<Container>& containers) : containers_(containers) {}

  void on_log(std::string_view line);
  void on_acknowledged(Container& container, const std::string& row);
  void on_exit(Container& container);
  // `last` has just restored, with no other container alive.
  void check_restore(Container& last, bool has_archive);

 private:
  struct Write {
    Volume* volume;
    bool is_promised = false;  // by status 0
  };

  std::deque<Container>& containers_;
  std::map<std::string, Write> writes_;
  std::set<const Container*> hidden_;
  bool has_backup_without_base_ = false;
};

}  // namespace rqlite::deployments
