#include "services/backup/s3_storage.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <utility>

#include "common/base/base64.h"
#include "common/base/date_time.h"
#include "common/base/log.h"
#include "common/base/text.h"
#include "services/backup/object_names.h"
#include "services/backup/retries.h"

namespace rqlite::backup {
namespace {

constexpr std::string_view kIndexHeader = "x-amz-meta-x-rqlite-auto-backup-id";
constexpr std::string_view kClusterHeader = "x-amz-meta-x-rqlite-auto-backup-cluster";
constexpr std::string_view kDatabaseHeader = "x-amz-meta-x-rqlite-auto-backup-database";
constexpr std::string_view kRecipientsHeader = "x-amz-meta-x-rqlite-auto-backup-recipients";
constexpr std::string_view kSha256Header = "x-amz-meta-x-rqlite-auto-backup-sha256";

// Buckets are a part of the host's name, unless that is an address, or the bucket's name has dots,
// for which no certificate of the service is valid.
bool needs_path_style(const S3Config& config, std::string_view host) {
  const bool is_address =
      host.starts_with('[') || host.find_first_not_of("0123456789.:") == std::string_view::npos;
  return config.force_path_style || is_address || config.bucket.find('.') != std::string::npos;
}

std::string bucket_url(const S3Config& config, const std::string& region) {
  std::string endpoint = config.endpoint.empty() ? aws_endpoint("s3", region) : config.endpoint;
  const std::size_t host = endpoint.find("://") + 3;
  if (needs_path_style(config, std::string_view(endpoint).substr(host))) {
    return endpoint + "/" + percent_encode(config.bucket);
  }
  return endpoint.insert(host, config.bucket + ".");
}

std::string to_hex(BytesView bytes) {
  std::string hex;
  for (const char c : bytes) hex += fmt::format("{:02x}", static_cast<unsigned char>(c));
  return hex;
}

// It is in the body when an upload of parts is complete.
std::string tag_of(const curl::Response& response) {
  const auto header = response.header("ETag");
  return std::string(
      trimmed(header ? std::string(*header) : xml_text(response.body, "ETag"), "\""));
}

// "ExpiredToken: The provided token has expired."
std::string error_text(const Bytes& xml) {
  const std::string code = xml_text(xml, "Code");
  const std::string message = xml_text(xml, "Message");
  return code.empty() || message.empty() ? code + message : code + ": " + message;
}

Status outcome_of(const curl::Response& response) {
  const Status status = check_status(response, error_text(response.body));
  // The service may find an error after it has sent the head of its response.
  return status.ok() && may_pass(response) ? Status(Code::kUnavailable, error_text(response.body))
                                           : status;
}

// Buckets with Object Lock refuse uploads without a checksum, and this is the one that all services
// know. Systems in FIPS mode do without.
void add_checksum(curl::Headers& to, const Bytes& md5) {
  if (!md5.empty()) to.emplace_back("Content-MD5", encode_base64(md5));
}

// Sends `size` bytes of `content` from `offset` on, whose checksum is `md5`.
curl::Request put_request(std::string url, curl::Headers headers, File& content,
                          std::uint64_t offset, std::uint64_t size, const Bytes& md5) {
  add_checksum(headers, md5);
  const auto read = [&content, offset](std::uint64_t at, char* to, std::size_t wanted) {
    return content.read(offset + at, to, wanted);
  };
  return {.method = "PUT",
          .url = std::move(url),
          .headers = std::move(headers),
          .upload = curl::Upload{read, size}};
}

// For each request that creates an object, but not for the parts of an upload.
curl::Headers encryption_of(const S3Config& config) {
  curl::Headers headers;
  if (!config.encryption.empty())
    headers.emplace_back("x-amz-server-side-encryption", config.encryption);
  if (!config.kms_key_id.empty()) {
    headers.emplace_back("x-amz-server-side-encryption-aws-kms-key-id", config.kms_key_id);
  }
  return headers;
}

curl::Headers headers_of(const S3Config& config, const Version& version) {
  curl::Headers headers = encryption_of(config);
  headers.emplace_back(kIndexHeader, std::to_string(version.index));
  if (!version.cluster.empty()) headers.emplace_back(kClusterHeader, version.cluster);
  if (!version.database.empty()) headers.emplace_back(kDatabaseHeader, version.database);
  if (!version.seal.recipients.empty()) {
    headers.emplace_back(std::string(kRecipientsHeader), version.seal.recipients);
    headers.emplace_back(std::string(kSha256Header), version.seal.sha256);
  }
  return headers;
}

// Amazon keeps "/a//db" as it is. Other services store it as "a/db" and list it only so, and
// libcurl resolves "." and "..". All of them find the object under the configured name.
std::string normal_form(const std::string& folder) {
  return std::filesystem::path("/" + folder).lexically_normal().relative_path().string();
}

}  // namespace

S3Storage::S3Storage(S3Config config, Send send, AwsCredentials credentials)
    : config_(std::move(config)),
      send_(std::move(send)),
      credentials_(std::move(credentials)),
      region_(config_.region.empty() ? credentials_.region() : config_.region),
      base_url_(bucket_url(config_, region_)) {}

std::string S3Storage::url(std::string_view name, std::string_view query) const {
  std::string url = base_url_ + "/" + percent_encode(name);
  if (!query.empty()) url.append("?").append(query);
  return url;
}

Result<curl::Response> S3Storage::exchange(curl::Request request) {
  const Result<AwsKeys> keys = credentials_.get();
  if (!keys.ok()) return keys.error();
  Result<curl::Response> response = exchange_as(*keys, request);
  const bool is_refused = response.ok() && response->status >= 400 && response->status <= 403;
  if (!is_refused) return response;
  // Temporary keys may have expired early, or may have been replaced.
  credentials_.forget();
  const Result<AwsKeys> fresh = credentials_.get();
  return fresh.ok() && *fresh != *keys ? exchange_as(*fresh, request) : std::move(response);
}

Result<curl::Response> S3Storage::exchange_as(const AwsKeys& keys, curl::Request& request) {
  request.aws =
      curl::AwsLogin{keys.access_key_id, keys.secret_access_key, keys.session_token, region_};
  request.stall_timeout = kStallPatience;
  return send_(request);
}

Result<curl::Response> S3Storage::send(curl::Request request) {
  Result<curl::Response> response = exchange(std::move(request));
  if (!response.ok()) return response;
  RETURN_IF_ERROR(outcome_of(*response));
  return response;
}

Status S3Storage::send_delete(std::string url, curl::Headers headers) {
  const Result<curl::Response> response =
      exchange({.method = "DELETE", .url = std::move(url), .headers = std::move(headers)});
  if (!response.ok()) return response.error();
  return is_already_deleted(*response) ? Status() : outcome_of(*response);
}

Result<std::optional<Stored>> S3Storage::find(const std::string& name) {
  const Result<curl::Response> response = exchange({.method = "HEAD", .url = url(name)});
  if (!response.ok()) return response.error();
  if (name == config_.path) is_hidden_ = response->status == 403;
  if (is_missing(*response)) return std::optional<Stored>();
  if (const Status refused = check_status(*response, ""); !refused.ok()) {
    // Only the answer to a GET has a body that says why.
    const Result<curl::Response> reason =
        send({.url = url(name), .headers = {{"Range", "bytes=0-0"}}});
    return reason.ok() ? refused : reason.error();
  }
  const auto header = [&](std::string_view field) { return response->header(field).value_or(""); };
  return std::optional(Stored{
      .version = {to_number(header(kIndexHeader)).value_or(0),
                  std::string(header(kClusterHeader)),
                  {std::string(header(kRecipientsHeader)), std::string(header(kSha256Header))},
                  std::string(header(kDatabaseHeader))},
      .mark = tag_of(*response),
      .at = parse_http_date(header("Last-Modified")).value_or(WallTime())});
}

Status S3Storage::put(const std::string& name, File& content, const Version& version,
                      const std::optional<Stored>& replaced) {
  const Result<std::uint64_t> size = content.size();
  if (!size.ok()) return size.error();
  needs_condition_ = false;
  if (name == config_.path && is_hidden_) RETURN_IF_ERROR(probe());
  const Result<Written> written = *size <= kPartBytesMin
                                      ? put_whole(name, content, *size, version, replaced)
                                      : put_parts(name, content, *size, version, replaced);
  if (!written.ok()) return written.error();
  if (written->tag.empty()) RETURN_IF_ERROR(check_is_own(*this, name, version));
  return check(name, content, *size, *written);
}

Status S3Storage::probe() {
  needs_condition_ = true;
  if (config_.is_aws()) return {};
  const std::string name = config_.path + ".rqlite-probe";
  curl::Request request{.method = "PUT", .url = url(name), .headers = encryption_of(config_)};
  add_checksum(request.headers, md5_of(""));
  curl::Request conditional = request;
  conditional.headers.emplace_back("If-None-Match", "*");
  // The first attempt may create the object.
  for (int attempt = 0; attempt < 2; attempt++) {
    const Result<curl::Response> response = exchange(conditional);
    if (!response.ok()) return response.error();
    if (response->status == 412) return {};
  }
  // If the service says 404 for what is missing, its 403 was for an object that exists.
  const Result<curl::Response> missing = exchange({.method = "HEAD", .url = url(name + "-none")});
  if (!missing.ok()) return missing.error();
  RETURN_IF_ERROR(send(request).status().with_context("cannot write " + name));
  const Result<std::optional<Stored>> seen = find(name);
  if (!seen.ok()) return seen.error();
  needs_condition_ = false;
  if (*seen && missing->status == 403) return {};
  return {Code::kFailed, "this key cannot read whether " + config_.path +
                             " exists, and the service would replace it. Give the key the right "
                             "to read it, or set timestamp"};
}

Result<std::string> S3Storage::replace(const std::string& name, const curl::Request& request,
                                       const std::optional<Stored>& replaced) {
  const bool has_condition =
      (compares_ || needs_condition_) && (!replaced || !replaced->mark.empty());
  if (has_condition) {
    curl::Request conditional = request;
    if (replaced) {
      conditional.headers.emplace_back("If-Match", "\"" + replaced->mark + "\"");
    } else {
      conditional.headers.emplace_back("If-None-Match", "*");
    }
    const Result<curl::Response> response = exchange(std::move(conditional));
    if (!response.ok()) return response.error();
    const Status status = outcome_of(*response);
    if (status.ok()) return tag_of(*response);
    if (status.code() == Code::kUnavailable && response->status != 501) return status;
    const Result<std::optional<Stored>> now = find(name);
    if (!now.ok()) return now.error();
    // Either another node has stored it, or this one, and the first answer was lost.
    if (*now != replaced) return std::string();
    if (!replaced && response->status == 412) {
      return Status(Code::kFailed,
                    name +
                        " exists, but this key cannot read whose backup it is. Give the key the "
                        "right to read it, or set timestamp");
    }
    if (needs_condition_) return status;
  }
  // Some services refuse what they do not know, or compare in other ways.
  const Result<curl::Response> response = send(request);
  if (!response.ok()) return response.error();
  if (has_condition) compares_ = false;
  return tag_of(*response);
}

Result<S3Storage::Written> S3Storage::put_whole(const std::string& name, File& content,
                                                std::uint64_t size, const Version& version,
                                                const std::optional<Stored>& replaced) {
  const Result<Bytes> digest = md5_of(content, 0, size);
  if (!digest.ok()) return digest.error();
  const Result<std::string> tag =
      replace(name, put_request(url(name), headers_of(config_, version), content, 0, size, *digest),
              replaced);
  if (!tag.ok()) return tag.error();
  return Written{*tag, to_hex(*digest)};
}

Result<S3Storage::Written> S3Storage::put_parts(const std::string& name, File& content,
                                                std::uint64_t size, const Version& version,
                                                const std::optional<Stored>& replaced) {
  const Result<curl::Response> begun = send(
      {.method = "POST", .url = url(name, "uploads="), .headers = headers_of(config_, version)});
  if (!begun.ok()) return begun.error();
  const std::string upload = encode_segment(xml_text(begun->body, "UploadId"));
  Bytes digests;
  const Result<Bytes> parts = put_each_part(name, upload, content, size, digests);
  const Result<std::string> tag =
      parts.ok() ? complete(name, upload, *parts, replaced) : Result<std::string>(parts.error());
  if (tag.ok()) {
    const Bytes digest = md5_of(digests);
    const std::uint64_t count = digests.size() / std::max<std::size_t>(digest.size(), 1);
    return Written{*tag, to_hex(digest) + "-" + std::to_string(count)};
  }
  const Status aborted = send_delete(url(name, "uploadId=" + upload));
  if (!aborted.ok()) {
    log("uploader", "cannot abort the upload of {}, whose parts stay in the storage: {}", name,
        aborted.text());
  }
  return tag.error();
}

Result<std::string> S3Storage::complete(const std::string& name, const std::string& upload,
                                        const Bytes& parts, const std::optional<Stored>& replaced) {
  // The parts may have taken hours, and not all services compare.
  const Result<std::optional<Stored>> now = find(name);
  if (!now.ok()) return now.error();
  if (*now != replaced) return replaced_meanwhile();
  return replace(name, {.method = "POST", .url = url(name, "uploadId=" + upload), .body = parts},
                 replaced);
}

Result<Bytes> S3Storage::put_each_part(const std::string& name, const std::string& upload,
                                       File& content, std::uint64_t size, Bytes& digests) {
  const std::uint64_t part_bytes = std::max(kPartBytesMin, size / kPartsMax + 1);
  Bytes list = "<CompleteMultipartUpload>";
  int number = 1;
  for (std::uint64_t offset = 0; offset < size; offset += part_bytes, number++) {
    const std::uint64_t bytes = std::min(part_bytes, size - offset);
    const Result<Bytes> digest = md5_of(content, offset, bytes);
    if (!digest.ok()) return digest.error();
    digests += *digest;
    const std::string query = fmt::format("partNumber={}&uploadId={}", number, upload);
    const Result<curl::Response> response =
        send(put_request(url(name, query), {}, content, offset, bytes, *digest));
    if (!response.ok()) return response.error();
    list += fmt::format("<Part><PartNumber>{}</PartNumber><ETag>\"{}\"</ETag></Part>", number,
                        tag_of(*response));
  }
  return list + "</CompleteMultipartUpload>";
}

Status S3Storage::check(const std::string& name, File& content, std::uint64_t size,
                        const Written& written) {
  const Result<curl::Response> response = send({.method = "HEAD", .url = url(name)});
  if (!response.ok()) return accept(response.error(), {});
  const std::string tag = tag_of(*response);
  Result<bool> same = to_number(response->header("Content-Length").value_or("")) == size;
  if (*same && tag != written.digest) same = has_same(*this, name, content);
  if (tag != written.tag) return accept(same, {});
  return accept(same, [&] { return send_delete(url(name), {{"If-Match", "\"" + tag + "\""}}); });
}

Status S3Storage::get(const std::string& name, const OnPiece& take,
                      std::chrono::nanoseconds timeout) {
  return send({.url = url(name), .on_piece = take, .timeout = timeout}).status();
}

Result<std::vector<std::string>> S3Storage::list() {
  const std::string folder(folder_of(config_.path));
  const std::string normal = normal_form(folder);
  Result<std::vector<std::string>> names = list_folder(folder);
  if (normal == folder) return names;
  const auto is_backup = [this](const std::string& name) {
    return name == config_.path || stamp_in(name, config_.path);
  };
  if (names.ok() ? std::ranges::any_of(*names, is_backup) : names.error().code() != Code::kFailed) {
    return names;
  }
  names = list_folder(normal);
  if (!names.ok()) return names;
  for (std::string& name : *names) {
    if (name.starts_with(normal)) name.replace(0, normal.size(), folder);
  }
  return names;
}

Result<std::vector<std::string>> S3Storage::list_in(const std::string& folder,
                                                    const NameRange& range) {
  const auto list_as = [&](const std::string& form) -> Result<std::vector<std::string>> {
    const Result<std::vector<std::string>> paths = list_folder(form, &range);
    if (!paths.ok()) return paths.error();
    return range.select(*paths, form);
  };
  Result<std::vector<std::string>> names = list_as(folder);
  const bool is_final = names.ok() ? !names->empty() : names.error().code() != Code::kFailed;
  if (is_final || normal_form(folder) == folder) return names;
  return list_as(normal_form(folder));
}

Result<std::vector<std::string>> S3Storage::list_folder(const std::string& folder,
                                                        const NameRange* range) {
  const std::string prefix = range == nullptr ? folder : folder + range->prefix;
  std::vector<std::string> names;
  Result<Bytes> page = list_page(prefix, "", "");
  for (bool is_first = true; page.ok(); is_first = false) {
    const std::vector<std::string> keys = xml_texts(*page, "Key");
    names.insert(names.end(), keys.begin(), keys.end());
    for (std::string& name : xml_texts(*page, "Prefix")) {
      if (range != nullptr && name.ends_with('/')) names.push_back(std::move(name));
    }
    const std::string next = xml_text(*page, "NextContinuationToken");
    if (next.empty()) return names;
    const bool can_skip = range != nullptr && !keys.empty() && std::ranges::is_sorted(keys);
    if (can_skip && !range->before.empty() && keys.back() >= folder + range->before) return names;
    const bool skips = can_skip && is_first && keys.back() < folder + range->after &&
                       can_start_anywhere(prefix, keys.front());
    page = skips ? list_page(prefix, "", folder + range->after) : list_page(prefix, next, "");
  }
  return page.error();
}

bool S3Storage::can_start_anywhere(const std::string& prefix, const std::string& first) {
  const Result<Bytes> page = list_page(prefix, "", first.substr(0, first.size() - 1));
  return page.ok() && xml_text(*page, "Key") == first;
}

Result<Bytes> S3Storage::list_page(const std::string& prefix, const std::string& token,
                                   const std::string& start_after) {
  // Sorted by name, for the signature.
  std::string query = token.empty() ? "" : "continuation-token=" + encode_segment(token) + "&";
  query += "delimiter=%2F&list-type=2&prefix=" + encode_segment(prefix);
  if (!start_after.empty()) query += "&start-after=" + encode_segment(start_after);
  Result<curl::Response> response = exchange({.url = base_url_ + "?" + query});
  if (!response.ok()) return response.error();
  if (const Status status = outcome_of(*response); !status.ok()) {
    // Other reasons for a 403, such as a key that the service does not know yet, may pass.
    const std::string code = xml_text(response->body, "Code");
    const bool is_denied = response->status == 403 && (code.empty() || code == "AccessDenied");
    return is_denied ? listing_denied(status) : status;
  }
  // A gateway's page, for example, must not look like a bucket without backups.
  if (response->body.find("<ListBucket") == Bytes::npos) {
    return Status(Code::kUnavailable, "the response is no list of objects");
  }
  return std::move(response->body);
}

Status S3Storage::remove(const std::string& name) { return send_delete(url(name)); }

}  // namespace rqlite::backup
