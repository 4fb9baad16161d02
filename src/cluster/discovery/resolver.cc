#include "cluster/discovery/resolver.h"

#include <arpa/inet.h>
#include <arpa/nameser.h>
#include <netdb.h>
#include <netinet/in.h>
#include <resolv.h>
#include <sys/socket.h>

#include <climits>
#include <cstddef>
#include <functional>
#include <optional>
#include <utility>

#include "common/base/thread.h"

namespace rqlite::discovery {
namespace {

// Size of the fixed part of an SRV record's data: priority, weight, port.
constexpr std::size_t kFixedBytes = 6;

Status malformed() { return {Code::kInvalid, "the name server's answer makes no sense"}; }

// Maximum size of a DNS message, from the length field used over TCP.
constexpr std::size_t kMessageBytesMax = 65535;

Status not_found(const std::string& name, const std::string& why) {
  return {Code::kUnavailable, "lookup " + name + ": " + why};
}

std::string why_no_address(int error) {
  if (error == EAI_NONAME || error == EAI_NODATA) return "no such host";
  if (error == EAI_AGAIN) return "the name servers do not answer";
  return ::gai_strerror(error);
}

std::string why_no_answer(int error) {
  switch (error) {
    case HOST_NOT_FOUND:
      return "no such host";
    case NO_DATA:
      return "there is no SRV record";
    case TRY_AGAIN:
      return "the name servers do not answer";
    default:
      return "the name servers refuse to answer";
  }
}

std::string text_of(const sockaddr& address) {
  char text[INET6_ADDRSTRLEN] = "";
  if (address.sa_family == AF_INET) {
    const auto& of_host = reinterpret_cast<const sockaddr_in&>(address);
    ::inet_ntop(AF_INET, &of_host.sin_addr, text, sizeof text);
  } else if (address.sa_family == AF_INET6) {
    const auto& of_host = reinterpret_cast<const sockaddr_in6&>(address);
    ::inet_ntop(AF_INET6, &of_host.sin6_addr, text, sizeof text);
  }
  return text;
}

Result<std::vector<std::string>> ask_for_addresses(const std::string& name) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* list = nullptr;
  const int error = ::getaddrinfo(name.c_str(), nullptr, &hints, &list);
  if (error != 0) return not_found(name, why_no_address(error));
  std::vector<std::string> addresses;
  for (const addrinfo* each = list; each != nullptr; each = each->ai_next) {
    if (std::string text = text_of(*each->ai_addr); !text.empty()) {
      addresses.push_back(std::move(text));
    }
  }
  ::freeaddrinfo(list);
  if (addresses.empty()) return not_found(name, "no such host");
  return addresses;
}

// State of the DNS library, with the current /etc/resolv.conf.
class DnsState {
 public:
  DnsState() : is_open_(::res_ninit(&state_) == 0) {}
  ~DnsState() {
    if (is_open_) ::res_nclose(&state_);
  }
  DnsState(const DnsState&) = delete;
  DnsState& operator=(const DnsState&) = delete;

  [[nodiscard]] bool is_open() const { return is_open_; }
  [[nodiscard]] res_state get() { return &state_; }

 private:
  struct __res_state state_{};
  const bool is_open_;
};

Result<std::vector<SrvRecord>> ask_for_services(const std::string& name) {
  DnsState state;
  if (!state.is_open()) return not_found(name, "/etc/resolv.conf cannot be read");
  Bytes message(kMessageBytesMax, '\0');
  const int size = ::res_nsearch(state.get(), name.c_str(), ns_c_in, ns_t_srv,
                                 reinterpret_cast<unsigned char*>(message.data()),
                                 static_cast<int>(message.size()));
  if (size < 0) return not_found(name, why_no_answer(state.get()->res_h_errno));
  Result<std::vector<SrvRecord>> records =
      read_srv_answer(BytesView(message).substr(0, static_cast<std::size_t>(size)));
  if (!records.ok()) return not_found(name, records.error().text());
  if (records->empty()) return not_found(name, why_no_answer(NO_DATA));
  return records;
}

// Returns the result of `ask`, which runs on its own thread. Once the pause is stopped, returns an
// error and leaves the thread to end by itself: all that it uses is shared with it.
template <typename Answer>
Result<Answer> ask_beside(const std::shared_ptr<Pause>& pause, const std::string& name,
                          std::function<Result<Answer>(const std::string&)> ask) {
  const Awaited<Result<Answer>> answer(pause);
  std::optional<Thread> thread =
      Thread::try_start("disco-lookup", [name, ask, take = answer.taker()] { take(ask(name)); });
  if (!thread) return not_found(name, "there is no room for another thread");
  std::optional<Result<Answer>> found = answer.wait_until(TimePoint::max());
  if (!found) {
    thread->detach();
    return not_found(name, "stopped");
  }
  thread->join();
  return *std::move(found);
}

}  // namespace

Result<std::vector<SrvRecord>> read_srv_answer(BytesView message) {
  if (message.size() > INT_MAX) return malformed();
  const auto* bytes = reinterpret_cast<const unsigned char*>(message.data());
  ns_msg parsed;
  if (::ns_initparse(bytes, static_cast<int>(message.size()), &parsed) != 0) return malformed();
  std::vector<SrvRecord> records;
  for (int i = 0; i < ns_msg_count(parsed, ns_s_an); i++) {
    ns_rr record;
    if (::ns_parserr(&parsed, ns_s_an, i, &record) != 0) return malformed();
    if (ns_rr_type(record) != ns_t_srv) continue;
    const unsigned char* data = ns_rr_rdata(record);
    if (ns_rr_rdlen(record) <= kFixedBytes) return malformed();
    char target[NS_MAXDNAME];
    if (::dn_expand(ns_msg_base(parsed), ns_msg_end(parsed), data + kFixedBytes, target,
                    sizeof target) < 0) {
      return malformed();
    }
    records.push_back({target, static_cast<std::uint16_t>(data[4] << 8 | data[5])});
  }
  return records;
}

Result<std::vector<std::string>> SystemResolver::addresses_of(const std::string& name) {
  return ask_beside<std::vector<std::string>>(pause_, name, ask_for_addresses);
}

Result<std::vector<SrvRecord>> SystemResolver::services_of(const std::string& name) {
  return ask_beside<std::vector<SrvRecord>>(pause_, name, ask_for_services);
}

}  // namespace rqlite::discovery
