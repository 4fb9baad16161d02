#include "services/transactions/branch_pool.h"

namespace rqlite::transactions {

std::unique_ptr<Branch> BranchPool::take() {
  {
    MutexLock lock(mutex_);
    if (!idle_.empty()) {
      std::unique_ptr<Branch> branch = std::move(idle_.back().second);
      idle_.pop_back();
      return branch;
    }
  }
  return make();
}

std::unique_ptr<Branch> BranchPool::take_if_quick(const snapshot::View& view,
                                                  const Record& record) {
  MutexLock lock(mutex_);
  if (idle_.empty() || !idle_.back().second->begins_quickly(view, record)) return nullptr;
  std::unique_ptr<Branch> branch = std::move(idle_.back().second);
  idle_.pop_back();
  return branch;
}

void BranchPool::give_back(std::unique_ptr<Branch> branch) {
  if (!branch->end()) return;
  MutexLock lock(mutex_);
  if (idle_.size() < kIdleMax) idle_.emplace_back(clock_.now(), std::move(branch));
}

bool BranchPool::tidy() {
  std::unique_ptr<Branch> unused;  // closed without the lock
  MutexLock lock(mutex_);
  if (!idle_.empty() && clock_.now() - idle_.front().first >= kIdleFor) {
    unused = std::move(idle_.front().second);
    idle_.pop_front();
  }
  return !idle_.empty();
}

}  // namespace rqlite::transactions
