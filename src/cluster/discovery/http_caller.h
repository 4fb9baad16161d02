#pragma once

#include <map>
#include <memory>
#include <string>

#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "common/base/file_system.h"
#include "common/base/pause.h"
#include "common/base/result.h"
#include "common/net/client.h"
#include "common/net/header_fields.h"

namespace rqlite::discovery {

// A request to a key-value store.
struct HttpCall : net::Call {
  bool tls = false;
};

struct HttpAnswer {
  int status = 0;
  Bytes body;
};

// Sends requests to key-value stores. Tests replace it.
class HttpCaller {
 public:
  virtual ~HttpCaller() = default;
  // Blocks until the response is complete, whatever its status. On an error, which names the
  // address, the server may still have executed the request, even twice.
  virtual Result<HttpAnswer> call(const HttpCall& call) = 0;
};

// Uses HTTP clients. Stopping the pause cancels all requests at once. Thread-safe.
class ClientCaller final : public HttpCaller {
 public:
  static constexpr std::size_t kAnswerBytesMax = 1 << 20;
  static constexpr Nanos kTimeout = std::chrono::seconds(10);  // for each step without progress

  // `tls` may be null if no request uses TLS. Both clients must outlive this object.
  ClientCaller(net::Client& plain, net::Client* tls, std::shared_ptr<Pause> pause)
      : plain_(plain), tls_(tls), pause_(std::move(pause)) {}

  Result<HttpAnswer> call(const HttpCall& call) override;

 private:
  net::CallResult fetch(const HttpCall& call, bool fresh);

  net::Client& plain_;
  net::Client* const tls_;
  const std::shared_ptr<Pause> pause_;
};

// Presents a few texts as files, in front of a real file system, so that code that reads
// certificates from files can read them from settings. Read-only. Thread-safe once all texts are
// added.
class PemFiles final : public FileSystem {
 public:
  explicit PemFiles(FileSystem& behind) : behind_(behind) {}  // must outlive it

  // `name` is not a path; it appears in errors. Readers never see `text` change.
  void add(const std::string& name, Bytes text) { texts_[name] = std::move(text); }

  Result<std::unique_ptr<File>> open(const std::string& path, Open how) override;
  Result<bool> exists(const std::string& path) override;
  Result<FileStamp> stamp(const std::string& path) override;
  Result<Kind> kind(const std::string& path) override;
  Result<std::vector<std::string>> list(const std::string& directory) override;
  Status make_directories(const std::string& path) override;
  Status rename(const std::string& from, const std::string& to) override;
  Status remove(const std::string& path) override;
  Status remove_all(const std::string& path) override;
  Status sync_directory(const std::string& path) override;
  Result<std::uint64_t> free_bytes(const std::string& path) override;

 private:
  FileSystem& behind_;
  std::map<std::string, Bytes> texts_;
};

}  // namespace rqlite::discovery
