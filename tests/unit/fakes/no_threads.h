#pragma once

#include <pthread.h>

#include <cstddef>

#include "common/base/check.h"

namespace rqlite {

// During its lifetime this process cannot start threads, because their stacks would be too large.
class NoThreads {
 public:
  NoThreads() {
    CHECK(pthread_getattr_default_np(&before_) == 0);
    pthread_attr_t huge;
    CHECK(pthread_getattr_default_np(&huge) == 0);
    CHECK(pthread_attr_setstacksize(&huge, std::size_t{1} << 46) == 0);
    CHECK(pthread_setattr_default_np(&huge) == 0);
    pthread_attr_destroy(&huge);
  }
  ~NoThreads() {
    CHECK(pthread_setattr_default_np(&before_) == 0);
    pthread_attr_destroy(&before_);
  }
  NoThreads(const NoThreads&) = delete;
  NoThreads& operator=(const NoThreads&) = delete;

 private:
  pthread_attr_t before_;
};

}  // namespace rqlite
