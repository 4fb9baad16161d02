#include "common/base/gzip.h"

#include <zlib.h>

#include <algorithm>
#include <climits>
#include <string>
#include <utility>

#include "common/base/check.h"
#include "common/base/result.h"

namespace rqlite {
namespace {

constexpr int kLargestWindow = 15;
constexpr int kAsGzip = 16;
constexpr std::size_t kPieceBytes = 32 * 1024;

// Gives the next part of `bytes` to zlib, which counts in 32 bits.
void feed(z_stream& stream, BytesView& bytes) {
  const std::size_t size = std::min<std::size_t>(bytes.size(), INT_MAX);
  stream.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(bytes.data()));
  stream.avail_in = static_cast<uInt>(size);
  bytes.remove_prefix(size);
}

}  // namespace

Gzip::Gzip() : stream_(std::make_unique<z_stream>()) {
  constexpr int kUsualMemory = 8;
  // Fails only when out of memory.
  CHECK(deflateInit2(stream_.get(), Z_BEST_SPEED, Z_DEFLATED, kLargestWindow + kAsGzip,
                     kUsualMemory, Z_DEFAULT_STRATEGY) == Z_OK);
}

Gzip::~Gzip() { deflateEnd(stream_.get()); }

void Gzip::run(BytesView plain, bool last, Bytes& to) {
  z_stream& stream = *stream_;
  char out[kPieceBytes];
  do {
    feed(stream, plain);
    do {
      stream.next_out = reinterpret_cast<Bytef*>(out);
      stream.avail_out = sizeof out;
      const int code = deflate(&stream, last && plain.empty() ? Z_FINISH : Z_NO_FLUSH);
      CHECK(code == Z_OK || code == Z_STREAM_END || code == Z_BUF_ERROR);
      to.append(out, sizeof out - stream.avail_out);
    } while (stream.avail_out == 0);
  } while (!plain.empty());
}

Gunzip::Gunzip(Take take) : take_(std::move(take)), stream_(std::make_unique<z_stream>()) {
  // Fails only when out of memory.
  CHECK(inflateInit2(stream_.get(), kLargestWindow + kAsGzip) == Z_OK);
}

Gunzip::~Gunzip() { inflateEnd(stream_.get()); }

Status Gunzip::add(BytesView packed) {
  z_stream& stream = *stream_;
  char out[kPieceBytes];
  while (!packed.empty()) {
    feed(stream, packed);
    do {
      if (is_between_parts_) {
        if (stream.avail_in == 0) break;
        CHECK(inflateReset(&stream) == Z_OK);
        is_between_parts_ = false;
      }
      stream.next_out = reinterpret_cast<Bytef*>(out);
      stream.avail_out = sizeof out;
      const int code = inflate(&stream, Z_NO_FLUSH);
      if (code != Z_OK && code != Z_STREAM_END && code != Z_BUF_ERROR) {
        return invalid(std::string("damaged gzip data: ") +
                       (stream.msg == nullptr ? "it cannot be read" : stream.msg));
      }
      is_between_parts_ = code == Z_STREAM_END;
      const std::size_t size = sizeof out - stream.avail_out;
      if (size > 0) RETURN_IF_ERROR(take_({out, size}));
    } while (stream.avail_in > 0 || stream.avail_out == 0);
  }
  return {};
}

Status Gunzip::finish() { return is_between_parts_ ? Status() : invalid("unexpected EOF"); }

Status gunzip(BytesView packed, Gunzip::Take take) {
  Gunzip stream(std::move(take));
  RETURN_IF_ERROR(stream.add(packed));
  return stream.finish();
}

}  // namespace rqlite
