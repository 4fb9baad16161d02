#pragma once

#include <boost/asio/ip/tcp.hpp>
#include <boost/system/error_code.hpp>
#include <string>
#include <string_view>

namespace rqlite::net {

// Error texts for connections, worded as users of rqlite know them.

inline constexpr std::string_view kTimeoutText = "i/o timeout";

// "127.0.0.1:4002", "[::1]:4002".
std::string text_of(const boost::asio::ip::tcp::endpoint& endpoint);

// "connection refused".
std::string text_of(const boost::system::error_code& error);

// For a result of getaddrinfo() other than 0: "no such host".
std::string lookup_error_text(int error);

}  // namespace rqlite::net
