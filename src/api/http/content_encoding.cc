#include "api/http/content_encoding.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/http/request_options.h"
#include "common/base/gzip.h"
#include "common/base/text.h"
#include "common/net/server.h"

namespace rqlite::http {
namespace {

// The compressions that Content-Encoding names, in lowercase and without the prefix "x-".
std::vector<std::string> compressions_in(const net::Headers& headers) {
  static constexpr std::array<std::string_view, 12> kCompressions{
      "br",   "bzip2",  "compress",      "deflate", "gzip", "lz4",
      "lzma", "snappy", "snappy-framed", "xz",      "zlib", "zstd"};
  std::vector<std::string> found;
  for (std::string_view list : headers.values("Content-Encoding")) {
    while (!list.empty()) {
      std::string name = to_lower(trimmed(take_until(list, ',')));
      if (name.starts_with("x-")) name.erase(0, 2);
      if (std::ranges::count(kCompressions, name) > 0) found.push_back(std::move(name));
    }
  }
  return found;
}

// Not all compressions have a magic number, but their output has control characters, unlike JSON.
bool looks_compressed(BytesView body) {
  constexpr std::size_t kSampleBytes = 256;
  const bool is_utf16 = body.starts_with("\xff\xfe") || body.starts_with("\xfe\xff");
  return !is_utf16 && std::ranges::any_of(body.substr(0, kSampleBytes), [](unsigned char c) {
    return c < '\t' || (c > '\r' && c < ' ');
  });
}

// Large content is decompressed twice. The first pass only measures it, so a body that is refused
// takes no memory, and any other takes one buffer of the right size.
Status gunzip_body(Bytes& body, const RequestMemory& memory, const std::optional<RequestCost>& cost,
                   std::shared_ptr<net::Reply>& reply) {
  const net::ServerLimits limits;
  Bytes content;
  std::uint64_t size = 0;
  RETURN_IF_ERROR(gunzip(body, [&](BytesView piece) {
    size += piece.size();
    if (size <= limits.large_bytes) content += piece;
    if (size <= limits.body_bytes_max) return memory.check(cost ? cost->of_size(size) : size);
    return Status(Code::kTooLarge, fmt::format("the decompressed body is larger than {} MiB",
                                               limits.body_bytes_max >> 20));
  }));
  const std::uint64_t held = std::min(RequestMemory::kCopies * size, memory.options().bytes_max);
  RETURN_IF_ERROR(memory.admit(held, body.size(), reply));
  RETURN_IF_ERROR(memory.admit_small_body(size, reply));
  if (content.size() < size) {
    constexpr std::size_t kPaddingBytes = 128;  // which the JSON parser appends
    content.clear();
    content.reserve(size + kPaddingBytes);
    RETURN_IF_ERROR(gunzip(body, [&content](BytesView piece) {
      content += piece;
      return Status();
    }));
  }
  body = std::move(content);
  return {};
}

}  // namespace

std::optional<net::Response> decode_body(net::Request& request, const RequestMemory& memory,
                                         const std::optional<RequestCost>& cost,
                                         std::shared_ptr<net::Reply>& reply) {
  const std::vector<std::string> compressions = compressions_in(*request.headers);
  if (compressions.empty() || !looks_compressed(request.body)) return std::nullopt;
  if (compressions.size() > 1 || compressions.front() != "gzip") {
    net::Response response =
        net::Response::text(415, "unsupported Content-Encoding: use gzip, or no compression");
    response.headers.emplace_back("Accept-Encoding", "gzip");
    return response;
  }
  if (!is_gzip(request.body)) return std::nullopt;
  const Status status = gunzip_body(request.body, memory, cost, reply);
  if (status.ok()) return std::nullopt;
  if (status.code() == Code::kFull) return retry_later(status.text());
  if (status.code() == Code::kTooLarge) return net::Response::text(413, status.text());
  return net::Response::text(400, "invalid gzip body: " + status.text());
}

}  // namespace rqlite::http
