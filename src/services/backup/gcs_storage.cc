#include "services/backup/gcs_storage.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "common/base/base64.h"
#include "common/base/json_text.h"
#include "common/base/random.h"
#include "common/base/text.h"
#include "common/json/config.h"
#include "services/backup/object_names.h"

namespace rqlite::backup {
namespace {

constexpr const char* kIndexMember = "rqlite-auto-backup-id";
constexpr const char* kClusterMember = "rqlite-auto-backup-cluster";
constexpr const char* kDatabaseMember = "rqlite-auto-backup-database";
constexpr const char* kRecipientsMember = "rqlite-auto-backup-recipients";
constexpr const char* kSha256Member = "rqlite-auto-backup-sha256";

// `content` between two texts, as one body.
curl::Upload framed(Bytes head, File& content, std::uint64_t size, Bytes tail) {
  const std::uint64_t total = head.size() + size + tail.size();
  return {[head = std::move(head), tail = std::move(tail), &content, size](
              std::uint64_t offset, char* to, std::size_t wanted) -> Result<std::size_t> {
            if (offset < head.size()) return head.copy(to, wanted, offset);
            offset -= head.size();
            if (offset >= size) return tail.copy(to, wanted, offset - size);
            return content.read(offset, to, std::min<std::uint64_t>(wanted, size - offset));
          },
          total};
}

// Google's errors are {"error": {"code": 404, "message": "..."}}.
std::string error_message(const Bytes& json) {
  std::string message;
  const Result<ConfigObject> object = ConfigObject::parse(json);
  if (!object.ok()) return std::string(trimmed(json.substr(0, 200)));
  if (const Result<ConfigObject> error = object->object("error"); error.ok()) {
    (void)error->read("message", message);  // a status without a message is enough
  }
  return message;
}

}  // namespace

GcsStorage::GcsStorage(GcsConfig config, GoogleToken token, Send send)
    : config_(std::move(config)), token_(std::move(token)), send_(std::move(send)) {}

std::string GcsStorage::url(std::string_view name) const {
  const std::string objects =
      config_.endpoint + "/storage/v1/b/" + encode_segment(config_.bucket) + "/o";
  return name.empty() ? objects : objects + "/" + encode_segment(name);
}

Result<curl::Response> GcsStorage::exchange(curl::Request request) {
  request.stall_timeout = kStallPatience;
  std::string& authorization = request.headers.emplace_back("Authorization", "").second;
  for (int attempt = 1;; attempt++) {
    const Result<std::string> token = token_.get();
    if (!token.ok()) return token.error();
    authorization = "Bearer " + *token;
    Result<curl::Response> response = send_(request);
    if (!response.ok() || response->status != 401) return response;
    token_.forget();
    if (attempt == 2) return response;
  }
}

Result<curl::Response> GcsStorage::send(curl::Request request) {
  Result<curl::Response> response = exchange(std::move(request));
  if (!response.ok()) return response;
  RETURN_IF_ERROR(check_status(*response, error_message(response->body)));
  return response;
}

Status GcsStorage::send_delete(std::string url) {
  const Result<curl::Response> response = exchange({.method = "DELETE", .url = std::move(url)});
  if (!response.ok()) return response.error();
  if (is_already_deleted(*response)) return {};
  return check_status(*response, error_message(response->body));
}

Result<std::optional<Stored>> GcsStorage::find(const std::string& name) {
  const Result<curl::Response> response = exchange({.url = url(name)});
  if (!response.ok()) return response.error();
  if (is_missing(*response)) return std::optional<Stored>();
  RETURN_IF_ERROR(check_status(*response, error_message(response->body)));
  const Result<ConfigObject> object = ConfigObject::parse(response->body);
  if (!object.ok()) return object.error();
  const Result<ConfigObject> metadata = object->object("metadata");
  if (!metadata.ok()) return metadata.error();
  std::string index;
  std::string created;
  Stored stored;
  RETURN_IF_ERROR(metadata->read(kIndexMember, index));
  RETURN_IF_ERROR(metadata->read(kClusterMember, stored.version.cluster));
  RETURN_IF_ERROR(metadata->read(kDatabaseMember, stored.version.database));
  RETURN_IF_ERROR(metadata->read(kRecipientsMember, stored.version.seal.recipients));
  RETURN_IF_ERROR(metadata->read(kSha256Member, stored.version.seal.sha256));
  RETURN_IF_ERROR(object->read("generation", stored.mark));
  RETURN_IF_ERROR(object->read("timeCreated", created));
  stored.at = parse_time(created).value_or(WallTime());
  stored.version.index = to_number(index).value_or(0);
  return std::optional(std::move(stored));
}

Status GcsStorage::put(const std::string& name, File& content, const Version& version,
                       const std::optional<Stored>& replaced) {
  const Result<std::uint64_t> size = content.size();
  if (!size.ok()) return size.error();
  JsonMembers metadata;
  metadata.add(kIndexMember, std::to_string(version.index));
  metadata.add_unless_empty(kClusterMember, version.cluster);
  metadata.add_unless_empty(kDatabaseMember, version.database);
  metadata.add_unless_empty(kRecipientsMember, version.seal.recipients);
  metadata.add_unless_empty(kSha256Member, version.seal.sha256);
  JsonMembers about;
  about.add("name", name);
  about.add_json("metadata", metadata.to_json());
  const std::string boundary =
      fmt::format("rqlite-{:016x}{:016x}", random_from_system(), random_from_system());
  Bytes head = fmt::format(
      "--{0}\r\nContent-Type: application/json; charset=UTF-8\r\n\r\n{1}\r\n"
      "--{0}\r\nContent-Type: application/octet-stream\r\n\r\n",
      boundary, about.to_json());
  const Result<curl::Response> response = exchange(
      {.method = "POST",
       .url =
           config_.endpoint + "/upload/storage/v1/b/" + encode_segment(config_.bucket) +
           "/o?uploadType=multipart&ifGenerationMatch=" + (replaced ? replaced->mark : "0") +
           (config_.kms_key_name.empty() ? ""
                                         : "&kmsKeyName=" + encode_segment(config_.kms_key_name)),
       .headers = {{"Content-Type", "multipart/related; boundary=" + boundary}},
       .upload = framed(std::move(head), content, *size, "\r\n--" + boundary + "--\r\n")});
  if (!response.ok()) return response.error();
  constexpr int kConditionFailed = 412;
  if (response->status == kConditionFailed) {
    RETURN_IF_ERROR(check_is_own(*this, name, version));
    return check(name, content, "");
  }
  RETURN_IF_ERROR(check_status(*response, error_message(response->body)));
  return check(name, content, response->body);
}

Status GcsStorage::check(const std::string& name, File& content, const Bytes& description) {
  const Result<std::uint64_t> size = content.size();
  if (!size.ok()) return size.error();
  const Result<Bytes> digest = md5_of(content, 0, *size);
  if (!digest.ok()) return digest.error();
  std::string stored_size;
  std::string stored_digest;
  std::string generation;
  if (const Result<ConfigObject> object = ConfigObject::parse(description); object.ok()) {
    RETURN_IF_ERROR(object->read("size", stored_size));
    RETURN_IF_ERROR(object->read("md5Hash", stored_digest));
    RETURN_IF_ERROR(object->read("generation", generation));
  }
  const bool is_same = to_number(stored_size) == *size && stored_digest == encode_base64(*digest);
  const Result<bool> same = is_same ? true : has_same(*this, name, content);
  if (generation.empty()) return accept(same, {});
  return accept(same, [&] { return send_delete(url(name) + "?ifGenerationMatch=" + generation); });
}

Status GcsStorage::get(const std::string& name, const OnPiece& take,
                       std::chrono::nanoseconds timeout) {
  return send({.url = url(name) + "?alt=media", .on_piece = take, .timeout = timeout}).status();
}

Result<std::vector<std::string>> GcsStorage::list() {
  return list_folder(std::string(folder_of(config_.name)), nullptr);
}

Result<std::vector<std::string>> GcsStorage::list_in(const std::string& folder,
                                                     const NameRange& range) {
  const Result<std::vector<std::string>> paths = list_folder(folder, &range);
  if (!paths.ok()) return paths.error();
  return range.select(*paths, folder);
}

Result<std::vector<std::string>> GcsStorage::list_folder(const std::string& folder,
                                                         const NameRange* range) {
  std::string selection = "?delimiter=%2F&prefix=" + encode_segment(folder);
  if (range != nullptr) {
    selection += encode_segment(range->prefix);
    if (!range->after.empty()) selection += "&startOffset=" + encode_segment(folder + range->after);
    if (!range->before.empty()) selection += "&endOffset=" + encode_segment(folder + range->before);
  }
  std::vector<std::string> names;
  std::string next;
  do {
    const std::string query =
        selection + (next.empty() ? "" : "&pageToken=" + encode_segment(next));
    const Result<curl::Response> response = exchange({.url = url() + query});
    if (!response.ok()) return response.error();
    const Status status = check_status(*response, error_message(response->body));
    if (!status.ok()) return response->status == 403 ? listing_denied(status) : status;
    const Result<ConfigObject> object = ConfigObject::parse(response->body);
    if (!object.ok()) return object.error();
    const Result<std::vector<ConfigObject>> items = object->objects("items");
    if (!items.ok()) return items.error();
    for (const ConfigObject& item : *items) {
      RETURN_IF_ERROR(item.read("name", names.emplace_back()));
    }
    std::vector<std::string> subfolders;
    if (range != nullptr) RETURN_IF_ERROR(object->read("prefixes", subfolders));
    names.insert(names.end(), subfolders.begin(), subfolders.end());
    next.clear();
    RETURN_IF_ERROR(object->read("nextPageToken", next));
  } while (!next.empty());
  return names;
}

Status GcsStorage::remove(const std::string& name) { return send_delete(url(name)); }

}  // namespace rqlite::backup
