#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "services/backup/config.h"
#include "services/backup/google_token.h"
#include "services/backup/network.h"
#include "services/backup/storage.h"

namespace rqlite::backup {

// A bucket of Google Cloud Storage, through its JSON API.
//
// Uploads and deletions name the generation of the object that they replace, so that a node that
// slept in the middle of an upload changes nothing that is newer. Checks each object by the size
// and the MD5 checksum that the service reports, or else by reading the object back.
class GcsStorage final : public Storage {
 public:
  GcsStorage(GcsConfig config, GoogleToken token, Send send);

  Result<std::optional<Stored>> find(const std::string& name) override;
  Status put(const std::string& name, File& content, const Version& version,
             const std::optional<Stored>& replaced) override;
  Status get(const std::string& name, const OnPiece& take,
             std::chrono::nanoseconds timeout) override;
  Result<std::vector<std::string>> list() override;
  Result<std::vector<std::string>> list_in(const std::string& folder,
                                           const NameRange& range) override;
  Status remove(const std::string& name) override;

 private:
  // Of the bucket's objects, or of the one called `name`.
  [[nodiscard]] std::string url(std::string_view name = "") const;
  // The objects in `folder`. With a range, also its subfolders.
  Result<std::vector<std::string>> list_folder(const std::string& folder, const NameRange* range);
  // Adds the token, and a new one if that is refused. Returns the response, whatever its status.
  Result<curl::Response> exchange(curl::Request request);
  // An error also if the service refuses the request.
  Result<curl::Response> send(curl::Request request);
  Status send_delete(std::string url);
  // Ok if the storage has the same content, given what it says about the new object. If that is
  // empty, another object is there, which this node may have written in a first attempt.
  Status check(const std::string& name, File& content, const Bytes& description);

  const GcsConfig config_;
  GoogleToken token_;
  const Send send_;
};

}  // namespace rqlite::backup
