#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "common/base/bytes.h"
#include "common/base/result.h"
#include "common/net/client.h"
#include "common/net/message.h"

namespace rqlite::net {

// "Service Unavailable" for 503.
std::string_view reason_of(int status);

// Responses in wire format. All functions append to `to`.

// The status line, `fixed_headers` (each with its CRLF), the response's own headers and the date.
// Leaves out the headers for the size of the body, and the empty line.
void append_head(std::string& to, const Response& response, std::string_view fixed_headers);
// "Content-Length: 5" and a CRLF.
void append_content_length(std::string& to, std::size_t size);
// A chunk of a body. Nothing for an empty piece, because an empty chunk ends the body.
void append_chunk(std::string& to, BytesView piece);
inline constexpr std::string_view kLastChunk = "0\r\n\r\n";
// The complete response to a request that cannot be routed. It closes the connection. `reason`
// follows the status code.
void append_refusal(std::string& to, int status, std::string_view reason, std::string_view body);

// The head of a call's request: request line, headers and an empty line. kInvalid: a part of it has
// invalid characters, or the call has two bodies.
Result<Bytes> head_of(const Call& call);

}  // namespace rqlite::net
