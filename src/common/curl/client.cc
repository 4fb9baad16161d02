#include "common/curl/client.h"

#include <curl/curl.h>
#include <linux/sockios.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdlib>
#include <filesystem>
#include <set>
#include <system_error>

#include "common/base/check.h"
#include "common/base/clock.h"
#include "common/base/duration.h"
#include "common/base/text.h"
#include "common/curl/aws_signature.h"
#include "common/curl/stall_watch.h"

namespace rqlite::curl {
namespace {

struct FreeList {
  void operator()(curl_slist* list) const { curl_slist_free_all(list); }
};
using List = std::unique_ptr<curl_slist, FreeList>;

void append(List& list, const std::string& text) {
  curl_slist* const longer = curl_slist_append(list.get(), text.c_str());
  CHECK(longer != nullptr);  // out of memory
  (void)list.release();
  list.reset(longer);
}

struct FreeUrl {
  void operator()(CURLU* url) const { curl_url_cleanup(url); }
};

// The part of the URL; empty if it has none.
std::string part_of(CURLU& url, CURLUPart part, unsigned flags = 0) {
  char* text = nullptr;
  if (curl_url_get(&url, part, &text, flags) != CURLUE_OK) return {};
  std::string copy(text);
  curl_free(text);
  return copy;
}

template <typename Value>
void set(CURL* handle, CURLoption option, Value value) {
  const CURLcode code = curl_easy_setopt(handle, option, value);
  CHECK(code == CURLE_OK);  // the option is unknown to this libcurl, or memory is out
}

void set_blob(CURL* handle, CURLoption option, Bytes content) {
  curl_blob blob{content.data(), content.size(), CURL_BLOB_COPY};
  set(handle, option, &blob);
}

long milliseconds(std::chrono::nanoseconds time) {
  return static_cast<long>(std::chrono::ceil<std::chrono::milliseconds>(time).count());
}

std::string variable(const char* name) {
  const char* const value = std::getenv(name);
  return value == nullptr ? "" : value;
}

// libcurl reads the environment, except for HTTP_PROXY, which the client of a CGI program can set.
// It would also use a proxy to reach this machine.
void use_proxies(CURL* handle, bool is_https) {
  if (!is_https && variable("http_proxy").empty() && variable("REQUEST_METHOD").empty()) {
    if (const std::string proxy = variable("HTTP_PROXY"); !proxy.empty()) {
      set(handle, CURLOPT_PROXY, proxy.c_str());
    }
  }
  std::string exempt = variable("no_proxy");
  if (exempt.empty()) exempt = variable("NO_PROXY");
  if (exempt == "*") return;
  exempt += ",localhost,127.0.0.0/8,::1";
  set(handle, CURLOPT_NOPROXY, exempt.c_str());
}

// The file with the certificates of this system's CAs. Empty: libcurl knows it, or OpenSSL looks
// for them. A libcurl that is part of the program may run on another distribution than the one that
// built it.
std::string system_ca_file() {
  constexpr std::array<const char*, 4> kFiles{
      "/etc/ssl/certs/ca-certificates.crt",  // Debian, Alpine, Arch
      "/etc/pki/tls/certs/ca-bundle.crt",    // Fedora, Red Hat
      "/etc/ssl/ca-bundle.pem",              // openSUSE
      "/etc/ssl/cert.pem"};
  // libcurl does not read this variable. Go's programs do, and ignore a file that is missing.
  std::string chosen = variable("SSL_CERT_FILE");
  if (std::error_code ignored; std::filesystem::exists(chosen, ignored)) return chosen;
  if (curl_version_info(CURLVERSION_NOW)->cainfo != nullptr) return "";
  for (const char* file : kFiles) {
    if (std::filesystem::exists(file)) return file;
  }
  return "";
}

Code code_of(CURLcode code) {
  switch (code) {
    case CURLE_OPERATION_TIMEDOUT:
      return Code::kDeadline;
    case CURLE_URL_MALFORMAT:
    case CURLE_UNSUPPORTED_PROTOCOL:
      return Code::kInvalid;
    default:
      return Code::kUnavailable;
  }
}

// The sockets that libcurl has open. libcurl 7.88 names that of a request only after its end.
class Sockets {
 public:
  // *this must outlive the connections of `handle`.
  void follow(CURL* handle) {
    set(handle, CURLOPT_SOCKOPTFUNCTION, &Sockets::on_open);
    set(handle, CURLOPT_SOCKOPTDATA, this);
    set(handle, CURLOPT_CLOSESOCKETFUNCTION, &Sockets::on_close);
    set(handle, CURLOPT_CLOSESOCKETDATA, this);
  }

  // Idle connections have none, so these are the bytes of the current request.
  [[nodiscard]] std::uint64_t unacknowledged_bytes() const {
    std::uint64_t sum = 0;
    for (const curl_socket_t socket : open_) {
      int bytes = 0;
      if (::ioctl(socket, SIOCOUTQ, &bytes) == 0) sum += static_cast<std::uint64_t>(bytes);
    }
    return sum;
  }

 private:
  static int on_open(void* self, curl_socket_t socket, curlsocktype /*purpose*/) {
    static_cast<Sockets*>(self)->open_.insert(socket);
    return CURL_SOCKOPT_OK;
  }
  static int on_close(void* self, curl_socket_t socket) {
    static_cast<Sockets*>(self)->open_.erase(socket);
    return ::close(socket);
  }

  std::set<curl_socket_t> open_;
};

// No event reports an acknowledgement, so a request with a short stall timeout looks more often.
int poll_milliseconds(const Request& request) {
  constexpr Nanos kPollMax = std::chrono::seconds(1);
  constexpr int kLooksPerTimeout = 8;
  const Nanos often = request.stall_timeout / kLooksPerTimeout;
  return static_cast<int>(
      milliseconds(often > Nanos::zero() ? std::min(often, kPollMax) : kPollMax));
}

}  // namespace

std::optional<std::string_view> Response::header(std::string_view name) const {
  const auto found = std::ranges::find_if(
      headers, [&](const auto& each) { return equal_ignoring_case(each.first, name); });
  if (found == headers.end()) return std::nullopt;
  return found->second;
}

struct Client::Handles {
  Sockets sockets;
  CURL* easy = curl_easy_init();
  CURLM* multi = curl_multi_init();
  std::atomic<bool> is_cancelled{false};

  ~Handles() {
    curl_easy_cleanup(easy);
    curl_multi_cleanup(multi);
  }
};

// One request, and what libcurl's callbacks need for it.
class Client::Transfer {
 public:
  Transfer(CURL* easy, const Options& options, const Request& request)
      : easy_(easy), options_(options), request_(request) {}
  // libcurl must not use this object, nor its lists, after its end.
  ~Transfer() { curl_easy_reset(easy_); }
  Transfer(const Transfer&) = delete;

  Status prepare();
  // How the transfer ended, given libcurl's code for it.
  Result<Response> finish(CURLcode code);
  [[nodiscard]] StallWatch::Seen seen(const Sockets& sockets) const {
    return {offset_ + received_bytes_, sockets.unacknowledged_bytes(), offset_ == body_size()};
  }

 private:
  void set_tls();
  void set_body();
  Status set_server_name();
  void set_headers();

  static std::size_t read(char* to, std::size_t size, std::size_t count, void* self);
  static int seek(void* self, curl_off_t offset, int origin);
  static std::size_t write(const char* from, std::size_t size, std::size_t count, void* self);
  static std::size_t on_header(const char* from, std::size_t size, std::size_t count, void* self);
  static int report(void* self, curl_off_t to_receive, curl_off_t received, curl_off_t to_send,
                    curl_off_t sent);

  Status take(BytesView piece);
  void take_header(std::string_view line);
  [[nodiscard]] std::uint64_t body_size() const {
    return request_.upload ? request_.upload->size : request_.body.size();
  }

  CURL* const easy_;
  const Options& options_;
  const Request& request_;
  std::unique_ptr<CURLU, FreeUrl> url_{curl_url()};
  List headers_;
  List connect_to_;
  std::string host_;
  char error_[CURL_ERROR_SIZE] = "";
  std::uint64_t offset_ = 0;  // in the request's body
  std::uint64_t received_bytes_ = 0;
  Status failed_;  // what a function of the request returned
  Response response_;
};

Status Client::Transfer::prepare() {
  set(easy_, CURLOPT_ERRORBUFFER, error_);
  const CURLUcode parsed = curl_url_set(url_.get(), CURLUPART_URL, request_.url.c_str(), 0);
  if (parsed != CURLUE_OK) {
    return invalid("invalid URL \"" + request_.url + "\": " + curl_url_strerror(parsed));
  }
  const bool is_https = part_of(*url_, CURLUPART_SCHEME) == "https";
  if (!is_https && part_of(*url_, CURLUPART_SCHEME) != "http") {
    return invalid("invalid URL \"" + request_.url + "\": only http and https are supported");
  }
  const std::string port = part_of(*url_, CURLUPART_PORT, CURLU_NO_DEFAULT_PORT);
  host_ = part_of(*url_, CURLUPART_HOST) + (port.empty() ? "" : ":" + port);
  if (is_https) set_tls();
  if (options_.uses_proxies) {
    use_proxies(easy_, is_https);
  } else {
    set(easy_, CURLOPT_PROXY, "");
  }
  if (is_https && !options_.server_name.empty()) RETURN_IF_ERROR(set_server_name());
  set(easy_, CURLOPT_CURLU, url_.get());
  const long version = !options_.speaks_http2 ? CURL_HTTP_VERSION_1_1
                       : is_https             ? CURL_HTTP_VERSION_2TLS
                                              : CURL_HTTP_VERSION_2_PRIOR_KNOWLEDGE;
  set(easy_, CURLOPT_HTTP_VERSION, version);
  if (version == CURL_HTTP_VERSION_2_PRIOR_KNOWLEDGE) {
    // libcurl 7.88 fails to send a second request on such a connection.
    set(easy_, CURLOPT_FORBID_REUSE, 1L);
  }
  set(easy_, CURLOPT_NOSIGNAL, 1L);    // signals concern the whole process
  set(easy_, CURLOPT_QUICK_EXIT, 1L);  // do not wait for a name lookup that goes on
  set(easy_, CURLOPT_CONNECTTIMEOUT_MS, milliseconds(options_.connect_timeout));
  set(easy_, CURLOPT_TIMEOUT_MS, milliseconds(request_.timeout));
  if (!request_.login.empty()) {
    const std::size_t colon = request_.login.find(':');
    set(easy_, CURLOPT_USERNAME, request_.login.substr(0, colon).c_str());
    set(easy_, CURLOPT_PASSWORD,
        colon == std::string::npos ? "" : request_.login.substr(colon + 1).c_str());
    set(easy_, CURLOPT_HTTPAUTH, CURLAUTH_BASIC);
  }
  set_body();
  set_headers();
  set(easy_, CURLOPT_WRITEFUNCTION, &Transfer::write);
  set(easy_, CURLOPT_WRITEDATA, this);
  set(easy_, CURLOPT_HEADERFUNCTION, &Transfer::on_header);
  set(easy_, CURLOPT_HEADERDATA, this);
  if (request_.on_progress) {
    set(easy_, CURLOPT_NOPROGRESS, 0L);
    set(easy_, CURLOPT_XFERINFOFUNCTION, &Transfer::report);
    set(easy_, CURLOPT_XFERINFODATA, this);
  }
  return {};
}

void Client::Transfer::set_tls() {
  set(easy_, CURLOPT_SSLVERSION, static_cast<long>(CURL_SSLVERSION_TLSv1_2));
  if (!options_.ca_pem.empty()) {
    set_blob(easy_, CURLOPT_CAINFO_BLOB, options_.ca_pem);
    set(easy_, CURLOPT_CAINFO, static_cast<const char*>(nullptr));
    set(easy_, CURLOPT_CAPATH, static_cast<const char*>(nullptr));
  } else if (!options_.ca_file.empty()) {
    set(easy_, CURLOPT_CAINFO, options_.ca_file.c_str());
    set(easy_, CURLOPT_CAPATH, static_cast<const char*>(nullptr));
  } else {
    if (const std::string file = system_ca_file(); !file.empty()) {
      set(easy_, CURLOPT_CAINFO, file.c_str());
    }
    // OpenSSL takes a list of directories, and skips those that are missing.
    if (const std::string directories = variable("SSL_CERT_DIR"); !directories.empty()) {
      set(easy_, CURLOPT_CAPATH, directories.c_str());
    }
  }
  if (!options_.certificate_pem.empty()) {
    set_blob(easy_, CURLOPT_SSLCERT_BLOB, options_.certificate_pem);
    set_blob(easy_, CURLOPT_SSLKEY_BLOB, options_.key_pem);
  } else if (!options_.certificate_file.empty()) {
    set(easy_, CURLOPT_SSLCERT, options_.certificate_file.c_str());
    set(easy_, CURLOPT_SSLKEY, options_.key_file.c_str());
  }
  if (!options_.verify_server) {
    set(easy_, CURLOPT_SSL_VERIFYPEER, 0L);
    set(easy_, CURLOPT_SSL_VERIFYHOST, 0L);
  }
}

// libcurl expects the URL's host in the certificate. So the URL gets the name that is expected, and
// the connection goes to the host that was meant.
Status Client::Transfer::set_server_name() {
  const std::string host = part_of(*url_, CURLUPART_HOST);
  const std::string port = part_of(*url_, CURLUPART_PORT, CURLU_DEFAULT_PORT);
  append(connect_to_, options_.server_name + ":" + port + ":" + host + ":" + port);
  if (curl_url_set(url_.get(), CURLUPART_HOST, options_.server_name.c_str(), 0) != CURLUE_OK)
    return invalid("invalid server name \"" + options_.server_name + "\"");
  set(easy_, CURLOPT_CONNECT_TO, connect_to_.get());
  return {};
}

void Client::Transfer::set_body() {
  if (request_.method == "HEAD") return set(easy_, CURLOPT_NOBODY, 1L);
  if (body_size() > 0 || request_.method == "POST" || request_.method == "PUT") {
    set(easy_, CURLOPT_UPLOAD, 1L);
    set(easy_, CURLOPT_INFILESIZE_LARGE, static_cast<curl_off_t>(body_size()));
    set(easy_, CURLOPT_READFUNCTION, &Transfer::read);
    set(easy_, CURLOPT_READDATA, this);
    set(easy_, CURLOPT_SEEKFUNCTION, &Transfer::seek);
    set(easy_, CURLOPT_SEEKDATA, this);
  }
  if (request_.method != "GET") set(easy_, CURLOPT_CUSTOMREQUEST, request_.method.c_str());
}

void Client::Transfer::set_headers() {
  Headers headers = request_.headers;
  if (request_.aws) {
    headers = sign_for_s3({request_.method, host_, part_of(*url_, CURLUPART_PATH),
                           part_of(*url_, CURLUPART_QUERY), std::move(headers)},
                          *request_.aws, WallTime::clock::now());
  } else {
    if (!options_.server_name.empty()) headers.emplace_back("Host", host_);
    append(headers_, "Expect:");  // or libcurl asks before it sends a large body, and waits
  }
  for (const auto& [name, value] : headers) {
    append(headers_, value.empty() ? name + ";" : name + ": " + value);
  }
  set(easy_, CURLOPT_HTTPHEADER, headers_.get());
}

std::size_t Client::Transfer::read(char* to, std::size_t size, std::size_t count, void* self) {
  auto& transfer = *static_cast<Transfer*>(self);
  const Request& request = transfer.request_;
  const std::uint64_t left = transfer.body_size() - transfer.offset_;
  std::size_t bytes = std::min<std::uint64_t>(size * count, left);
  if (bytes == 0) return 0;
  if (request.upload) {
    const Result<std::size_t> got = request.upload->read(transfer.offset_, to, bytes);
    if (!got.ok()) {
      transfer.failed_ = got.error();
      return CURL_READFUNC_ABORT;
    }
    bytes = *got;
  } else {
    request.body.copy(to, bytes, transfer.offset_);
  }
  transfer.offset_ += bytes;
  return bytes;
}

// libcurl sends the body again if a kept connection turns out to be closed.
int Client::Transfer::seek(void* self, curl_off_t offset, int origin) {
  if (origin != SEEK_SET) return CURL_SEEKFUNC_CANTSEEK;
  static_cast<Transfer*>(self)->offset_ = static_cast<std::uint64_t>(offset);
  return CURL_SEEKFUNC_OK;
}

std::size_t Client::Transfer::write(const char* from, std::size_t size, std::size_t count,
                                    void* self) {
  auto& transfer = *static_cast<Transfer*>(self);
  transfer.failed_ = transfer.take({from, size * count});
  return transfer.failed_.ok() ? size * count : 0;
}

Status Client::Transfer::take(BytesView piece) {
  received_bytes_ += piece.size();
  const bool is_success = response_.status >= 200 && response_.status <= 299;
  if (request_.on_piece && is_success) return request_.on_piece(piece);
  if (piece.size() > options_.body_bytes_max - response_.body.size()) {
    return {Code::kTooLarge,
            "the response has more than " + std::to_string(options_.body_bytes_max) + " bytes"};
  }
  response_.body += piece;
  return {};
}

std::size_t Client::Transfer::on_header(const char* from, std::size_t size, std::size_t count,
                                        void* self) {
  static_cast<Transfer*>(self)->take_header({from, size * count});
  return size * count;
}

void Client::Transfer::take_header(std::string_view line) {
  received_bytes_ += line.size();
  if (line.starts_with("HTTP/")) {  // an interim response may precede
    long status = 0;
    curl_easy_getinfo(easy_, CURLINFO_RESPONSE_CODE, &status);
    response_.status = static_cast<int>(status);
    response_.headers.clear();
    return;
  }
  const std::size_t colon = line.find(':');
  if (colon == std::string_view::npos) return;
  response_.headers.emplace_back(line.substr(0, colon), trimmed(line.substr(colon + 1)));
}

int Client::Transfer::report(void* self, curl_off_t to_receive, curl_off_t received,
                             curl_off_t to_send, curl_off_t sent) {
  const auto number = [](curl_off_t bytes) { return static_cast<std::uint64_t>(bytes); };
  static_cast<Transfer*>(self)->request_.on_progress(
      {number(sent), number(to_send), number(received), number(to_receive)});
  return 0;
}

Result<Response> Client::Transfer::finish(CURLcode code) {
  if (!failed_.ok()) return failed_;
  if (code != CURLE_OK) {
    std::string text = error_[0] == '\0' ? curl_easy_strerror(code) : error_;
    long error = 0;
    curl_easy_getinfo(easy_, CURLINFO_OS_ERRNO, &error);
    if (code == CURLE_COULDNT_CONNECT && error != 0) {
      text += " (" + std::generic_category().message(static_cast<int>(error)) + ")";
    }
    return Status(code_of(code), std::move(text));
  }
  const char* redirect = nullptr;
  curl_easy_getinfo(easy_, CURLINFO_REDIRECT_URL, &redirect);
  if (redirect != nullptr) response_.redirect_url = redirect;
  return std::move(response_);
}

Client::Client(Options options) : options_(std::move(options)) {
  static const CURLcode kReady = curl_global_init(CURL_GLOBAL_DEFAULT);
  CHECK(kReady == CURLE_OK);
  handles_ = std::make_unique<Handles>();
  CHECK(handles_->easy != nullptr && handles_->multi != nullptr);
}

Client::~Client() = default;

Result<Response> Client::send(const Request& request) {
  CHECK(request.body.empty() || !request.upload);
  Transfer transfer(handles_->easy, options_, request);
  RETURN_IF_ERROR(transfer.prepare());
  handles_->sockets.follow(handles_->easy);
  CHECK(curl_multi_add_handle(handles_->multi, handles_->easy) == CURLM_OK);
  const Clock& clock = system_clock();
  StallWatch watch(request.stall_timeout, request.relay_time, clock.now());
  std::optional<CURLcode> ended;
  while (!handles_->is_cancelled) {
    // Read first, so that the time in the request's functions does not count as silence.
    const TimePoint looked = clock.now();
    int running = 0;
    CHECK(curl_multi_perform(handles_->multi, &running) == CURLM_OK);
    int left = 0;
    if (const CURLMsg* end = curl_multi_info_read(handles_->multi, &left)) ended = end->data.result;
    watch.note(transfer.seen(handles_->sockets), clock.now());
    if (ended || looked >= watch.deadline()) break;
    (void)curl_multi_poll(handles_->multi, nullptr, 0, poll_milliseconds(request), nullptr);
  }
  curl_multi_remove_handle(handles_->multi, handles_->easy);
  if (ended) return transfer.finish(*ended);
  if (handles_->is_cancelled) return Status(Code::kUnavailable, "cancelled");
  return Status(Code::kDeadline,
                "the server was silent for " + format_duration(request.stall_timeout));
}

void Client::cancel() {
  handles_->is_cancelled = true;
  curl_multi_wakeup(handles_->multi);
}

}  // namespace rqlite::curl
