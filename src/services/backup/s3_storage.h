#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "services/backup/aws_credentials.h"
#include "services/backup/config.h"
#include "services/backup/network.h"
#include "services/backup/storage.h"

namespace rqlite::backup {

// A bucket of Amazon S3 or of a compatible service.
//
// Uploads are conditional, so that a node that slept in the middle of one replaces nothing that is
// newer. A service that does not know that still gets a check right before.
//
// A key that may not list the bucket gets the same answer for a missing object and for one that it
// may not read. Then the configured name is written only under a condition that the service is
// known to enforce, or after the key has shown that it can read.
//
// Large files are sent in parts. An upload that fails for good is aborted, or the service would
// keep, and charge for, its parts. Checks each object by its size and its ETag, which is a checksum
// unless the service encrypts with keys of its own; then reads the object back. Sends no checksums
// but Content-MD5, because several compatible services refuse the others.
class S3Storage final : public Storage {
 public:
  // The services allow 10,000 parts.
  static constexpr std::uint64_t kPartBytesMin = 16 << 20;
  static constexpr std::uint64_t kPartsMax = 10'000;

  S3Storage(S3Config config, Send send, AwsCredentials credentials);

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
  // Part of the object `name`, or of the bucket if that is empty. `query` is sorted and encoded, as
  // the signature needs it.
  [[nodiscard]] std::string url(std::string_view name, std::string_view query = "") const;
  // Signs the request. Returns the response, whatever its status.
  Result<curl::Response> exchange(curl::Request request);
  Result<curl::Response> exchange_as(const AwsKeys& keys, curl::Request& request);
  // An error also if the service refuses the request.
  Result<curl::Response> send(curl::Request request);
  Status send_delete(std::string url, curl::Headers headers = {});

  // The objects in `folder`, which is empty or ends with a slash. With a range, also its
  // subfolders.
  Result<std::vector<std::string>> list_folder(const std::string& folder,
                                               const NameRange* range = nullptr);
  // The XML of one page. `token` and `start_after` may be empty.
  Result<Bytes> list_page(const std::string& prefix, const std::string& token,
                          const std::string& start_after);
  // Whether a listing can begin after a name that no object has. Some services then leave out the
  // next object. `first` is the first object with this prefix.
  bool can_start_anywhere(const std::string& prefix, const std::string& first);

  // Finds out with an empty object of its own whether the configured name can be written without
  // replacing a backup that this key cannot see. Sets `needs_condition_`.
  Status probe();

  struct Written {
    std::string tag;     // the ETag of the object that this node has written; empty: not known
    std::string digest;  // what it is if the service computes it from the content
  };
  Result<Written> put_whole(const std::string& name, File& content, std::uint64_t size,
                            const Version& version, const std::optional<Stored>& replaced);
  Result<Written> put_parts(const std::string& name, File& content, std::uint64_t size,
                            const Version& version, const std::optional<Stored>& replaced);
  // Sends the request that puts an object in place of `replaced`. Returns its ETag; empty if
  // another object is there, which this node may have written in a first attempt.
  Result<std::string> replace(const std::string& name, const curl::Request& request,
                              const std::optional<Stored>& replaced);
  // Makes an object of the parts, likewise.
  Result<std::string> complete(const std::string& name, const std::string& upload,
                               const Bytes& parts, const std::optional<Stored>& replaced);
  // Uploads all parts and returns the list that completes the upload.
  Result<Bytes> put_each_part(const std::string& name, const std::string& upload, File& content,
                              std::uint64_t size, Bytes& digests);
  // Ok if the storage has the same content.
  Status check(const std::string& name, File& content, std::uint64_t size, const Written& written);

  const S3Config config_;
  const Send send_;
  AwsCredentials credentials_;
  const std::string region_;
  std::string base_url_;    // of the bucket
  bool compares_ = true;    // the service knows conditional uploads, as far as this node knows
  bool is_hidden_ = false;  // the last find() of the configured name was denied
  bool needs_condition_ = false;  // the current upload must not be sent without one
};

}  // namespace rqlite::backup
