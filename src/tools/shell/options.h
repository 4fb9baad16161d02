#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "common/base/result.h"

namespace rqlite::shell {

// The command line of the shell.
struct Options {
  std::vector<std::string> alternatives;  // "host:port"
  std::string scheme = "http";
  std::string host = "127.0.0.1";
  std::string port = "4001";
  std::string prefix = "/";  // of the URL's path
  bool insecure = false;
  std::string ca_cert;
  std::string client_cert;
  std::string client_key;
  std::optional<std::string> user;                              // "name:password"
  std::chrono::nanoseconds timeout = std::chrono::seconds(30);  // of a request; 0: none
  std::vector<std::string> commands;                            // to run instead of a session
  bool exit_on_error = false;
  bool bail = false;

  // Whether the place of the node was given, so that RQLITE_HOST does not count.
  bool has_address = false;
  bool wants_help = false;
  bool wants_version = false;
};

// Parses `arguments`, those of main() without the program's name: "--name value", "--name=value",
// "-n value", "-n=value", "-nvalue" and, for options without a value, "-ab". An option that lacks
// its value gets the empty text. As in sqlite3, other arguments are SQL or commands, and imply
// --bail. The error is the text to print: kInvalid for a wrong option, kFailed for another wrong
// argument.
//
// `-c` stands for --ca-cert. It stands for --command if its value contains a blank or is a
// dot-command, and `file_exists` knows no such file.
Result<Options> parse_options(const std::vector<std::string>& arguments,
                              const std::function<bool(const std::string& path)>& file_exists);

// The text that describes all options.
std::string usage();

// Sets scheme, host and port as the value of RQLITE_HOST says: "[scheme:]//host[:port]". What it
// leaves out stays as it is. kInvalid: the error to print.
Status apply_host_variable(const std::string& value, Options& options);

// "host:port", with brackets around an IPv6 address.
std::string address_of(const Options& options);

}  // namespace rqlite::shell
