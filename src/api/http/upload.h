#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "common/base/file_system.h"
#include "common/base/result.h"
#include "common/base/worker.h"
#include "common/net/client.h"
#include "common/net/message.h"

namespace rqlite::http {

// Receives a body, in memory if it is small, otherwise in a file. The destructor deletes the file,
// unless take_file() has handed it over.
//
// Threads: write() runs on the connection's thread, and uses the file on that of `worker`. The
// other methods may only be called after the last write() is done.
class Upload final : public net::BodySink, public std::enable_shared_from_this<Upload> {
 public:
  // The largest body that stays in memory.
  static constexpr std::size_t kMemoryBytes = 1 << 20;
  // Of a database.
  static constexpr std::size_t kUnsyncedBytesMax = 8 << 20;

  // No file may exist at `path`. `worker` and `files` must outlive *this.
  Upload(Executor& worker, FileSystem& files, std::string path)
      : worker_(worker), files_(files), path_(std::move(path)) {}
  ~Upload() override;
  Upload(const Upload&) = delete;
  Upload& operator=(const Upload&) = delete;

  void write(Bytes piece, std::function<void(const Status&)> done) override;
  // Keeps the next piece in memory. False: the body is too large for that.
  bool keep(BytesView piece);

  [[nodiscard]] std::uint64_t size() const { return size_; }
  // Whether the body begins like an SQLite database.
  [[nodiscard]] bool is_database() const;
  // The first bytes, at least those that is_database() checks.
  [[nodiscard]] BytesView head() const { return head_; }

  // Reads the next piece from `offset` on; empty at the end. Calls `then` on this thread or the
  // worker's.
  void read(std::uint64_t offset, std::function<void(Result<Bytes>)> then);
  // Reads the whole body; kTooLarge if it exceeds `bytes_max`. Blocks.
  Result<Bytes> content(std::size_t bytes_max);
  // The path of a file with the whole body, which the caller owns from now on. Blocks.
  Result<std::string> take_file();

 private:
  Status append(BytesView piece);

  Executor& worker_;
  FileSystem& files_;
  const std::string path_;
  Bytes head_;  // all of it, while there is no file
  std::unique_ptr<File> file_;
  std::uint64_t size_ = 0;
  std::uint64_t synced_ = 0;
};

// Sends a complete upload to another node, at its pace and with at most one piece in memory. To be
// read once.
std::shared_ptr<net::BodySource> source_of(std::shared_ptr<Upload> upload);

}  // namespace rqlite::http
