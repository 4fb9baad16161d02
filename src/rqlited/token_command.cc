#include "rqlited/token_command.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstdio>

#include "api/auth/token.h"
#include "common/base/duration.h"
#include "common/base/file_system.h"
#include "common/base/flags.h"
#include "common/base/text_encoding.h"

namespace rqlite::rqlited {
namespace {

constexpr const char* kTokenUsage = R"(Usage:
  rqlited token keygen -key <file>
        Writes a new private key to the file, and prints its public key for -auth-jwt-key-file.
  rqlited token issue -key <file> [-user <name>] [-read-only] [-expires-in <duration>]
        Prints a JSON Web Token.
Flags:
)";

struct TokenOptions {
  std::string key;
  std::string user;
  bool reads_only = false;
  std::string lifetime = "1h";
};

// Never replaces a file: it may hold the key of tokens that are in use.
Status write_private_key(const std::string& path, const std::string& pem) {
  const int file = ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, S_IRUSR | S_IWUSR);
  if (file < 0) return status_from_errno("cannot create " + path, errno);
  errno = ENOSPC;  // a short write sets none
  const bool is_written =
      ::write(file, pem.data(), pem.size()) == static_cast<ssize_t>(pem.size()) &&
      ::fsync(file) == 0;
  const Status status = is_written ? Status() : status_from_errno("cannot write " + path, errno);
  ::close(file);
  if (!is_written) ::unlink(path.c_str());
  return status;
}

Result<std::string> make_key_pair(const TokenOptions& options) {
  const auth::PrivateKey key = auth::PrivateKey::generate();
  RETURN_IF_ERROR(write_private_key(options.key, key.pem()));
  return key.public_pem();
}

Result<std::string> make_token(const TokenOptions& options, bool has_user, WallTime now) {
  using std::chrono::seconds;
  const auto lifetime = parse_long_duration(options.lifetime)
                            .value_or(parse_duration(options.lifetime).value_or(seconds(0)));
  if (lifetime < seconds(1)) {
    return invalid("-expires-in must be at least 1s, and a duration such as 8h or 30d");
  }
  // An unset variable in a script must not yield a token that may run any SQL.
  if (has_user && (options.user.empty() || !check_utf8(options.user).ok())) {
    return invalid("-user must be a name in UTF-8");
  }
  const Result<Bytes> pem = read_text_file(posix_file_system(), options.key);
  if (!pem.ok()) return pem.error();
  const Result<auth::PrivateKey> key = auth::PrivateKey::parse(*pem);
  if (!key.ok()) return key.error().with_context(options.key);
  const seconds expires =
      std::chrono::ceil<seconds>(now.time_since_epoch()) + std::chrono::ceil<seconds>(lifetime);
  auth::Claims claims{.reads_only = options.reads_only, .expires = expires.count()};
  claims.issued = std::chrono::floor<seconds>(now.time_since_epoch()).count();
  if (has_user) claims.subject = options.user;
  const std::string token = auth::issue_token(claims, *key);
  if (token.size() > auth::kTokenBytesMax) return invalid("-user is too long");
  return token + "\n";
}

}  // namespace

int run_token_command(const std::vector<std::string>& arguments, const Clock& clock) {
  const std::string& action = arguments[1];
  const bool is_known = action == "keygen" || action == "issue";
  TokenOptions options;
  Flags flags;
  flags.add("key", &options.key, "PEM file with the Ed25519 private key");
  if (action != "keygen") {
    flags.add(
        "user", &options.user,
        "User whose permissions in the -auth file the token has. If not set, any SQL, but only "
        "on a node without named users");
    flags.add("read-only", &options.reads_only, "The token cannot change anything");
    flags.add("expires-in", &options.lifetime, "Time until the token expires, such as 8h or 30d");
  }
  Flags::Parsed parsed = flags.parse({arguments.begin() + (is_known ? 2 : 1), arguments.end()});
  if (parsed.outcome == Flags::Outcome::kHelp) {
    std::fputs((kTokenUsage + flags.usage()).c_str(), stderr);
    return 0;
  }
  if (parsed.error.empty() && !is_known) parsed.error = "the command must be keygen or issue";
  if (parsed.error.empty() && !parsed.rest.empty()) {
    parsed.error = "unexpected argument: " + parsed.rest.front();
  }
  if (parsed.error.empty() && options.key.empty()) parsed.error = "-key is missing";
  if (!parsed.error.empty()) {
    std::fputs((parsed.error + "\n" + kTokenUsage + flags.usage()).c_str(), stderr);
    return 2;
  }
  Result<std::string> output = action == "keygen"
                                   ? make_key_pair(options)
                                   : make_token(options, flags.was_given("user"), clock.wall_now());
  if (output.ok() && (std::fputs(output->c_str(), stdout) < 0 || std::fflush(stdout) != 0)) {
    output = status_from_errno("cannot write the output", errno);
  }
  if (!output.ok()) std::fputs((output.error().text() + "\n").c_str(), stderr);
  return output.ok() ? 0 : 1;
}

}  // namespace rqlite::rqlited
