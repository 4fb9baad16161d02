#include "common/net/response_writer.h"

#include <utility>

#include "common/net/message_text.h"

namespace rqlite::net {
namespace {

// A larger buffer is freed after the response.
constexpr std::size_t kKeptOutputBytes = std::size_t{64} << 10;

}  // namespace

void ResponseWriter::add_head(const Response& response) {
  append_head(output_, response, fixed_headers_);
  if (!form_.reflected_origin.empty()) {
    output_.append("Access-Control-Allow-Origin: ").append(form_.reflected_origin).append("\r\n");
  }
  if (closes()) {
    output_ += "Connection: close\r\n";
  } else if (form_.is_http_1_0) {
    output_ += "Connection: keep-alive\r\n";
  }
}

void ResponseWriter::add_response(Response response) {
  add_head(response);
  if (form_.has_body && response.status != 204) {
    append_content_length(output_, response.body.size());
  }
  output_ += "\r\n";
  if (!form_.has_body) return;
  if (response.body.size() > large_bytes_) {
    share_.hold(response.body.size());
    large_body_ = std::move(response.body);
  } else {
    output_ += response.body;
  }
}

bool ResponseWriter::add_stream_head(const Response& head) {
  const Framing unknown_length = form_.is_http_1_0 ? Framing::kClose : Framing::kChunks;
  framing_ = head.length ? Framing::kLength : unknown_length;
  if (is_ended_by_close()) close_afterwards();
  add_head(head);
  if (head.length) append_content_length(output_, *head.length);
  if (framing_ == Framing::kChunks) output_ += "Transfer-Encoding: chunked\r\n";
  output_ += "\r\n";
  if (form_.has_body) {
    add_piece(head.body);
  } else {
    framing_ = Framing::kNone;
  }
  return form_.has_body;
}

void ResponseWriter::add_piece(BytesView piece) {
  if (framing_ == Framing::kChunks) {
    append_chunk(output_, piece);
  } else {
    output_ += piece;
  }
}

void ResponseWriter::end_stream() {
  if (framing_ == Framing::kChunks) output_ += kLastChunk;
  if (!is_ended_by_close()) framing_ = Framing::kNone;
}

void ResponseWriter::add_upgrade(std::string_view protocol, const Response& head) {
  add_head(head);
  output_.append("Connection: Upgrade\r\nUpgrade: ").append(protocol).append("\r\n\r\n");
}

void ResponseWriter::add_server_options() {
  output_ += "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n";
  if (closes()) output_ += "Connection: close\r\n";
  output_ += "\r\n";
}

void ResponseWriter::add_refusal(int status, std::string_view reason, std::string_view body) {
  close_afterwards();
  append_refusal(output_, status, reason, body);
}

void ResponseWriter::add_clear_text_refusal() {
  close_afterwards();
  output_ += "HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n";
}

void ResponseWriter::note_sent(std::size_t bytes) {
  sent_ += bytes;
  if (sent_ < output_.size()) return;
  sent_ = 0;
  if (has_large_body()) {
    output_ = std::exchange(large_body_, Bytes());
    return;
  }
  output_.clear();
  if (output_.capacity() > kKeptOutputBytes && framing_ == Framing::kNone) output_.shrink_to_fit();
  share_.release();
}

}  // namespace rqlite::net
