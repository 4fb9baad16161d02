#pragma once

#include <boost/beast/http/fields.hpp>
#include <boost/beast/http/message.hpp>
#include <boost/optional/optional.hpp>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/bytes.h"
#include "common/net/message.h"

// Adapters between Beast's messages and ours.

namespace rqlite::net {

// Bytes per read, for client and server.
inline constexpr std::size_t kReadBytes = 16 * 1024;
// Bytes per read of a body, which is passed on in pieces of this size.
inline constexpr std::size_t kReadBodyBytes = 256 * 1024;
// Limits the line before a chunk and the trailer after the last one. Senders use far less.
inline constexpr std::size_t kChunkHeadBytesMax = 16 * 1024;
// A larger buffer is freed after the message.
inline constexpr std::size_t kKeptBufferBytes = 64 * 1024;

// A message body for Beast's parser. It grows with the received bytes, not to the announced size.
struct GrowingBody {
  using value_type = Bytes;

  class reader {
   public:
    template <bool is_request, class Fields>
    reader(boost::beast::http::header<is_request, Fields>&, value_type& body) : body_(body) {}

    void init(const boost::optional<std::uint64_t>&, boost::beast::error_code& error) {
      error = {};
    }

    template <class Buffers>
    std::size_t put(const Buffers& buffers, boost::beast::error_code& error) {
      error = {};
      std::size_t taken = 0;
      for (auto part = boost::asio::buffer_sequence_begin(buffers);
           part != boost::asio::buffer_sequence_end(buffers); ++part) {
        const boost::asio::const_buffer bytes = *part;
        body_.append(static_cast<const char*>(bytes.data()), bytes.size());
        taken += bytes.size();
      }
      return taken;
    }

    void finish(boost::beast::error_code& error) { error = {}; }

   private:
    value_type& body_;
  };
};

// Implements Headers with Beast's fields. A std::shared_ptr must own it.
class MessageHeaders final : public Headers, public std::enable_shared_from_this<MessageHeaders> {
 public:
  explicit MessageHeaders(boost::beast::http::fields fields) : fields_(std::move(fields)) {}
  [[nodiscard]] std::vector<std::string_view> values(std::string_view name) const override {
    std::vector<std::string_view> values;
    const auto [first, last] = fields_.equal_range(name);
    for (auto each = first; each != last; ++each) {
      values.emplace_back(each->value().data(), each->value().size());
    }
    return values;
  }
  [[nodiscard]] std::shared_ptr<const Headers> keep() const override { return shared_from_this(); }

 private:
  const boost::beast::http::fields fields_;
};

}  // namespace rqlite::net
