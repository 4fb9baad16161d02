#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "common/base/clock.h"
#include "common/base/file_system.h"
#include "common/base/mutex.h"
#include "common/base/pause.h"
#include "common/base/status.h"
#include "common/base/thread.h"

namespace rqlite::history {

// Completes an erasure on this node: outside of history, files such as the Raft log and the WAL
// also keep deleted data. It erases one such place after another, and then writes the index of the
// erasure to a file. So a node that stops in between begins again at its next start.
//
// Threads: any. The thread `history-erase` calls work(). Failure: it tries again until it succeeds.
class Eraser {
 public:
  struct Place {
    std::string name;       // for users
    std::string directory;  // of its files; it need not exist
    // Makes one attempt for the erasure at this index. It may block until the pause is stopped.
    std::function<Status(std::uint64_t index, const std::shared_ptr<Pause>&)> erase;
  };
  struct Options {
    std::string done_file;
    std::vector<Place> places;
  };

  // `files` and `clock` must outlive it.
  Eraser(Options options, FileSystem& files, const Clock& clock);
  ~Eraser() { stop(); }
  Eraser(const Eraser&) = delete;
  Eraser& operator=(const Eraser&) = delete;

  // Starts the thread. Without it, the owner calls work().
  void start();
  void stop();

  // The node has applied the erasure at `index`; 0: there was none.
  void follow(std::uint64_t index) EXCLUDES(mutex_);
  // Continues with the first place that is not erased. Returns whether all are.
  bool work() EXCLUDES(mutex_);

  // Ok if the erasure at `index` is complete. Otherwise says what it waits for.
  [[nodiscard]] Status state_of(std::uint64_t index) EXCLUDES(mutex_);

 private:
  Status erase(const Place& place, std::uint64_t index);
  void note_obstacle(std::string obstacle) EXCLUDES(mutex_);

  const Options options_;
  FileSystem& files_;
  const std::shared_ptr<Pause> pause_;

  // Touched only by work(): the erasure that it has begun, and how many places are done with it.
  std::uint64_t begun_ = 0;
  std::size_t erased_places_ = 0;

  Mutex mutex_;
  std::uint64_t wanted_ GUARDED_BY(mutex_) = 0;
  std::uint64_t done_ GUARDED_BY(mutex_) = 0;
  std::string obstacle_ GUARDED_BY(mutex_);

  Thread thread_;
};

}  // namespace rqlite::history
