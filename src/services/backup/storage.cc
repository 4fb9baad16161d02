#include "services/backup/storage.h"

#include <openssl/evp.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "common/base/file_system.h"

namespace rqlite::backup {
namespace {

constexpr std::uint64_t kReadBytes = 256 << 10;

// Lets put() and md5_of() read from memory.
class BytesFile final : public File {
 public:
  explicit BytesFile(BytesView bytes) : bytes_(bytes) {}

  Result<std::size_t> read(std::uint64_t offset, char* to, std::size_t size) override {
    return bytes_.copy(to, size, std::min<std::size_t>(offset, bytes_.size()));
  }
  Result<std::uint64_t> size() override { return bytes_.size(); }
  Status write(std::uint64_t, std::span<const iovec>) override { return read_only(); }
  Status reserve(std::uint64_t) override { return read_only(); }
  Status truncate(std::uint64_t) override { return read_only(); }
  Status sync_data() override { return read_only(); }

 private:
  static Status read_only() { return {Code::kFailed, "the file is read-only"}; }

  const BytesView bytes_;
};

}  // namespace

std::vector<std::string> NameRange::select(const std::vector<std::string>& paths,
                                           const std::string& folder) const {
  std::vector<std::string> names;
  for (const std::string& path : paths) {
    if (!path.starts_with(folder)) continue;
    std::string name = path.substr(folder.size());
    if (name.ends_with('/')) name.pop_back();
    if (has(name)) names.push_back(std::move(name));
  }
  std::ranges::sort(names);
  names.erase(std::unique(names.begin(), names.end()), names.end());
  return names;
}

Status Storage::put_object(const std::string& name, BytesView content) {
  BytesFile file(content);
  return put(name, file, {}, std::nullopt);
}

Status Storage::replace_object(const std::string& name, BytesView content) {
  const Result<std::optional<Stored>> replaced = find(name);
  if (!replaced.ok()) return replaced.error();
  BytesFile file(content);
  return put(name, file, {}, *replaced);
}

Result<bool> has_piece(File& content, std::uint64_t offset, BytesView piece) {
  Bytes expected(std::min<std::size_t>(piece.size(), kReadBytes), '\0');
  while (!piece.empty()) {
    const std::size_t size = std::min(piece.size(), expected.size());
    const Result<std::size_t> got = content.read(offset, expected.data(), size);
    if (!got.ok()) return got.error();
    if (BytesView(expected.data(), *got) != piece.substr(0, size)) return false;
    offset += size;
    piece.remove_prefix(size);
  }
  return true;
}

Result<bool> has_same(Storage& storage, const std::string& name, File& content) {
  const Result<std::uint64_t> size = content.size();
  if (!size.ok()) return size.error();
  std::uint64_t offset = 0;
  bool differs = false;
  const auto check = [&](BytesView piece) -> Status {
    const Result<bool> same = has_piece(content, offset, piece);
    if (!same.ok()) return same.error();
    offset += piece.size();
    differs = !*same;
    return differs ? Status(Code::kFailed, "the rest need not be read") : Status();
  };
  const Status read = storage.get(name, check, std::chrono::nanoseconds::zero());
  if (differs) return false;
  if (!read.ok()) return read;
  return offset == *size;
}

Status replaced_meanwhile() {
  return {Code::kFailed, "another node has stored a backup there meanwhile"};
}

Status accept(const Result<bool>& same, const std::function<Status()>& remove) {
  if (!same.ok()) return same.error().with_context("cannot check the backup");
  if (*same) return {};
  if (!remove) return replaced_meanwhile();
  std::string text = "the storage has other data than this node sent";
  // Nobody must restore it, nor must this node take it for the last backup.
  if (const Status removed = remove(); !removed.ok()) {
    text += ", and it cannot be deleted: " + removed.text();
  }
  return {Code::kFailed, std::move(text)};
}

Status check_is_own(Storage& storage, const std::string& name, const Version& version) {
  if (version.cluster.empty()) return {};
  const Result<std::optional<Stored>> stored = storage.find(name);
  if (!stored.ok() || !*stored) return stored.status();
  const std::string& cluster = (*stored)->version.cluster;
  return cluster.empty() || cluster == version.cluster ? Status() : replaced_meanwhile();
}

Result<Bytes> md5_of(File& file, std::uint64_t offset, std::uint64_t size) {
  const std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)> md5(EVP_MD_CTX_new(),
                                                                    EVP_MD_CTX_free);
  // Systems in FIPS mode do without MD5.
  const bool is_there = EVP_DigestInit_ex(md5.get(), EVP_md5(), nullptr) == 1;
  const auto add = [&](std::uint64_t, BytesView piece) {
    if (is_there) EVP_DigestUpdate(md5.get(), piece.data(), piece.size());
    return Status();
  };
  RETURN_IF_ERROR(read_in_pieces(file, offset, offset + size, kReadBytes, "the file", add));
  if (!is_there) return Bytes();

  Bytes digest(EVP_MAX_MD_SIZE, '\0');
  unsigned digest_bytes = 0;
  EVP_DigestFinal_ex(md5.get(), reinterpret_cast<unsigned char*>(digest.data()), &digest_bytes);
  digest.resize(digest_bytes);
  return digest;
}

Bytes md5_of(BytesView bytes) {
  BytesFile file(bytes);
  return *md5_of(file, 0, bytes.size());
}

}  // namespace rqlite::backup
