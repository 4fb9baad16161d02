#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

#include "common/base/bytes.h"
#include "common/base/memory_budget.h"
#include "common/net/message.h"

namespace rqlite::net {

// Turns the responses of one connection into bytes, and keeps these until they are sent. It has no
// socket, clock or thread.
class ResponseWriter {
 public:
  // What a request decides about the form of its response.
  struct Form {
    bool keeps_alive = true;
    bool is_http_1_0 = false;
    bool has_body = true;               // false for HEAD
    std::string reflected_origin = {};  // empty: none
  };

  // `fixed_headers`, each with its CRLF, and `budget` must outlive *this. A body of more than
  // `large_bytes` is not copied, and counts towards the budget until it is sent.
  ResponseWriter(std::string_view fixed_headers, std::size_t large_bytes, MemoryBudget& budget)
      : fixed_headers_(fixed_headers), large_bytes_(large_bytes), share_(budget) {}

  // For the next response.
  void set_form(Form form) { form_ = std::move(form); }
  void close_afterwards() { form_.keeps_alive = false; }
  // Whether the connection has to close after this response.
  [[nodiscard]] bool closes() const { return !form_.keeps_alive; }

  // One of these six begins a response.
  void add_response(Response response);
  // With the first piece of a body that is still being produced. Returns whether more may follow.
  bool add_stream_head(const Response& head);
  void add_upgrade(std::string_view protocol, const Response& head);
  // For `OPTIONS *`, which is about the server and not about a resource.
  void add_server_options();
  // For a request that cannot be routed.
  void add_refusal(int status, std::string_view reason, std::string_view body);
  // For a client that sends plain HTTP to a TLS port.
  void add_clear_text_refusal();

  void add_piece(BytesView piece);
  void end_stream();

  [[nodiscard]] bool has_large_body() const { return !large_body_.empty(); }
  // Whether only the end of the connection tells the client that the body has ended.
  [[nodiscard]] bool is_ended_by_close() const { return framing_ == Framing::kClose; }

  // What to send next, which is empty once all is sent. Valid until the next change.
  [[nodiscard]] BytesView unsent() const { return BytesView(output_).substr(sent_); }
  void note_sent(std::size_t bytes);

 private:
  // Of a stream: how the client finds the end of the body, and kNone outside of one.
  enum class Framing { kNone, kLength, kChunks, kClose };

  // The status line and the headers, except those for the size of the body.
  void add_head(const Response& response);

  const std::string_view fixed_headers_;
  const std::size_t large_bytes_;
  Form form_;
  Framing framing_ = Framing::kNone;
  std::string output_;
  std::size_t sent_ = 0;  // of output_
  Bytes large_body_;      // follows output_
  MemoryBudget::Share share_;
};

}  // namespace rqlite::net
