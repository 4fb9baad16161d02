#pragma once

#include <functional>
#include <memory>

#include "common/base/bytes.h"
#include "common/base/status.h"

struct z_stream_s;

namespace rqlite {

// Compresses to one gzip stream, at the fastest level. Not thread-safe.
class Gzip {
 public:
  Gzip();
  ~Gzip();
  Gzip(const Gzip&) = delete;
  Gzip& operator=(const Gzip&) = delete;

  // Appends the output that is ready, if any, to `to`.
  void add(BytesView plain, Bytes& to) { run(plain, false, to); }
  // Appends the rest. add() must not be called afterwards.
  void finish(Bytes& to) { run({}, true, to); }

 private:
  void run(BytesView plain, bool last, Bytes& to);

  const std::unique_ptr<z_stream_s> stream_;
};

// Decompresses a gzip stream that arrives in pieces, and may consist of several parts. Not
// thread-safe.
class Gunzip {
 public:
  using Take = std::function<Status(BytesView)>;

  // Passes the data to `take`, in pieces. An error of `take` ends the call.
  explicit Gunzip(Take take);
  ~Gunzip();
  Gunzip(const Gunzip&) = delete;
  Gunzip& operator=(const Gunzip&) = delete;

  // kInvalid: the data is damaged.
  Status add(BytesView packed);
  // kInvalid: the stream has ended early.
  Status finish();

 private:
  const Take take_;
  const std::unique_ptr<z_stream_s> stream_;
  bool is_between_parts_ = false;
};

// Whether `bytes` begin with gzip's magic number.
[[nodiscard]] inline bool is_gzip(BytesView bytes) { return bytes.starts_with("\x1f\x8b"); }

// Decompresses a whole stream, as Gunzip does.
Status gunzip(BytesView packed, Gunzip::Take take);

}  // namespace rqlite
