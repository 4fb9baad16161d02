#include "storage/sqlite/files/extension_folder.h"

#include <archive.h>
#include <archive_entry.h>
#include <fmt/format.h>
#include <zlib.h>

#include <algorithm>
#include <array>
#include <climits>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

namespace rqlite::sqlite {
namespace {

using Archive = std::unique_ptr<archive, decltype(&archive_read_free)>;

Status failed(archive* archive) {
  const char* why = archive_error_string(archive);
  return {Code::kFailed, why != nullptr ? why : "archive cannot be read"};
}

// Decompresses gzip for libarchive, which itself does not check the checksum.
class GzipReader {
 public:
  explicit GzipReader(BytesView packed) : packed_(packed), buffer_(kBufferBytes) {
    constexpr int kGzipOnly = 16 + MAX_WBITS;
    ready_ = inflateInit2(&stream_, kGzipOnly) == Z_OK;
  }
  ~GzipReader() { inflateEnd(&stream_); }
  GzipReader(const GzipReader&) = delete;

  // Returns the next piece, valid until the next call; empty at the end and after an error.
  BytesView next() {
    std::size_t size = 0;
    while (ready_ && size == 0) size = step();
    return {buffer_.data(), size};
  }
  [[nodiscard]] bool failed() const { return failed_; }

 private:
  static constexpr std::size_t kBufferBytes = 256 * 1024;

  // Decompresses into the buffer and returns the number of bytes. Clears ready_ at the end.
  std::size_t step() {
    if (stream_.avail_in == 0) {
      const std::size_t size = std::min<std::size_t>(packed_.size(), INT_MAX);
      stream_.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(packed_.data()));
      stream_.avail_in = static_cast<uInt>(size);
      packed_.remove_prefix(size);
    }
    stream_.next_out = reinterpret_cast<Bytef*>(buffer_.data());
    stream_.avail_out = static_cast<uInt>(buffer_.size());
    const int code = inflate(&stream_, Z_NO_FLUSH);
    const std::size_t size = buffer_.size() - stream_.avail_out;
    if (code == Z_STREAM_END) {
      // Another gzip member may follow. Any other data after it is not part of the archive.
      ready_ = stream_.avail_in > 1 && stream_.next_in[0] == 0x1f && stream_.next_in[1] == 0x8b &&
               inflateReset(&stream_) == Z_OK;
    } else if (code != Z_OK) {
      failed_ = true;  // also if the data ends early
      ready_ = false;
    }
    return size;
  }

  BytesView packed_;
  std::vector<char> buffer_;
  z_stream stream_{};
  bool ready_ = false;
  bool failed_ = false;
};

la_ssize_t read_gzip(archive* archive, void* reader, const void** piece) {
  auto* const gzip = static_cast<GzipReader*>(reader);
  const BytesView next = gzip->next();
  *piece = next.data();
  if (!gzip->failed()) return static_cast<la_ssize_t>(next.size());
  archive_set_error(archive, EINVAL, "gzip data is damaged or cut short");
  return -1;
}

// Returns ok if the entry may be extracted, or, with an empty `name`, must be skipped.
Status check_entry(archive_entry* entry, ArchiveFormat format, std::string& name) {
  // The UTF-8 name is used if the process's locale cannot represent the name.
  const char* text = archive_entry_pathname(entry);
  if (text == nullptr) text = archive_entry_pathname_utf8(entry);
  name = text != nullptr ? text : "";
  // As `tar -C folder .` names the folder and its files.
  if (name.starts_with("./")) name.erase(0, 2);
  if (name == "." && archive_entry_filetype(entry) == AE_IFDIR) name.clear();
  if (name.empty() && archive_entry_filetype(entry) == AE_IFDIR) return {};
  const bool is_link =
      archive_entry_hardlink(entry) != nullptr || archive_entry_symlink(entry) != nullptr;
  if (archive_entry_filetype(entry) == AE_IFDIR || name.find('/') != std::string::npos) {
    return {Code::kFailed, fmt::format("{} file contains subdirectories", name_of(format))};
  }
  if (is_link || archive_entry_filetype(entry) != AE_IFREG) {
    return {Code::kFailed,
            fmt::format("{} file contains '{}', which is not a plain file", name_of(format), name)};
  }
  if (name.empty() || name == "." || name == "..") {
    return {Code::kFailed, fmt::format("{} file contains a file without a name", name_of(format))};
  }
  return {};
}

Status write_entry(archive* archive, File& file) {
  while (true) {
    const void* block = nullptr;
    std::size_t size = 0;
    la_int64_t offset = 0;
    const int code = archive_read_data_block(archive, &block, &size, &offset);
    if (code == ARCHIVE_EOF) return {};
    // A warning means that the checksum is wrong.
    if (code != ARCHIVE_OK) return failed(archive);
    const BytesView bytes(static_cast<const char*>(block), size);
    RETURN_IF_ERROR(file.write(static_cast<std::uint64_t>(offset), bytes));
  }
}

constexpr std::size_t kCopiedBytes = 256 * 1024;  // at once

Status copy_file(FileSystem& files, const std::string& from, const std::string& to) {
  Result<std::unique_ptr<File>> source = files.open(from, FileSystem::Open::kReadOnly);
  if (!source.ok()) return source.error();
  Result<std::unique_ptr<File>> copy = files.open(to, FileSystem::Open::kCreateOrTruncate);
  if (!copy.ok()) return copy.error();
  Bytes piece(kCopiedBytes, '\0');
  for (std::uint64_t at = 0;;) {
    const Result<std::size_t> read = (*source)->read(at, piece.data(), piece.size());
    if (!read.ok()) return read.error();
    if (*read == 0) return {};
    RETURN_IF_ERROR((*copy)->write(at, BytesView(piece).substr(0, *read)));
    at += *read;
  }
}

std::string name_in(const std::string& path) { return path.substr(path.rfind('/') + 1); }

Status copy_directory(FileSystem& files, const std::string& from, const std::string& to) {
  const Result<std::vector<std::string>> names = files.list(from);
  if (!names.ok()) return names.error();
  for (const std::string& name : *names) {
    if (name.starts_with('.')) continue;
    const Result<FileSystem::Kind> kind = files.kind(from + "/" + name);
    if (!kind.ok()) return kind.error();
    if (*kind != FileSystem::Kind::kFile) continue;
    RETURN_IF_ERROR(copy_file(files, from + "/" + name, to + "/" + name));
  }
  return {};
}

Status add_file(FileSystem& files, const std::string& source, const std::string& to) {
  std::array<char, 4> begin{};
  Result<std::unique_ptr<File>> file = files.open(source, FileSystem::Open::kReadOnly);
  if (!file.ok()) return file.error().with_context("failed to load extension from file");
  const Result<std::size_t> read = (*file)->read(0, begin.data(), begin.size());
  if (!read.ok()) return read.error().with_context("failed to load extension from file");
  const auto format = archive_format_of(BytesView(begin.data(), *read));
  if (!format) {
    return copy_file(files, source, to + "/" + name_in(source))
        .with_context("failed to load extension from file");
  }
  return unpack_flat(files, source, *format, to)
      .with_context(std::string("failed to load extensions from ") + name_of(*format) + " file");
}

Status add_source(FileSystem& files, const std::string& source, const std::string& to) {
  const Result<FileSystem::Kind> kind = files.kind(source);
  if (!kind.ok()) return kind.error().with_context("failed to load extension from file");
  switch (*kind) {
    case FileSystem::Kind::kDirectory:
      return copy_directory(files, source, to)
          .with_context("failed to load extensions from directory");
    case FileSystem::Kind::kFile:
      return add_file(files, source, to);
    case FileSystem::Kind::kNothing:
    case FileSystem::Kind::kOther:
      break;
  }
  return {Code::kFailed, "failed to load extension from file: " + source + " is not a file"};
}

}  // namespace

const char* name_of(ArchiveFormat format) {
  switch (format) {
    case ArchiveFormat::kZip:
      return "zip";
    case ArchiveFormat::kTarGz:
      return "tar.gz";
  }
  return "";
}

std::optional<ArchiveFormat> archive_format_of(BytesView begin) {
  if (begin.starts_with(std::string_view("PK\x03\x04"))) return ArchiveFormat::kZip;
  // The magic of a gzip file, and its only compression method.
  if (begin.starts_with(std::string_view("\x1f\x8b\x08"))) return ArchiveFormat::kTarGz;
  return std::nullopt;
}

Status unpack_flat(FileSystem& files, const std::string& path, ArchiveFormat format,
                   const std::string& to) {
  const Result<Bytes> content = files.read_file(path);
  if (!content.ok()) return content.error();
  GzipReader gzip(format == ArchiveFormat::kTarGz ? BytesView(*content) : BytesView());
  const Archive archive(archive_read_new(), &archive_read_free);
  if (archive == nullptr) return {Code::kFailed, "out of memory"};
  int code = ARCHIVE_OK;
  if (format == ArchiveFormat::kZip) {
    archive_read_support_format_zip_seekable(archive.get());
    code = archive_read_open_memory(archive.get(), content->data(), content->size());
  } else {
    archive_read_support_format_tar(archive.get());
    code = archive_read_open(archive.get(), &gzip, nullptr, &read_gzip, nullptr);
  }
  if (code != ARCHIVE_OK) return failed(archive.get());
  archive_entry* entry = nullptr;
  while ((code = archive_read_next_header(archive.get(), &entry)) != ARCHIVE_EOF) {
    // Warnings concern data that is not needed, such as the owner's name.
    if (code != ARCHIVE_OK && code != ARCHIVE_WARN) return failed(archive.get());
    std::string name;
    RETURN_IF_ERROR(check_entry(entry, format, name));
    if (name.empty()) continue;
    Result<std::unique_ptr<File>> file =
        files.open(to + "/" + name, FileSystem::Open::kCreateOrTruncate);
    if (!file.ok()) return file.error();
    RETURN_IF_ERROR(write_entry(archive.get(), **file));
  }
  // Read to the end, where the checksum is.
  while (format == ArchiveFormat::kTarGz && !gzip.next().empty()) {
  }
  if (gzip.failed()) return {Code::kFailed, "gzip data is damaged or cut short"};
  return {};
}

Result<Extensions> fill_extension_folder(FileSystem& files, const std::vector<std::string>& sources,
                                         const std::string& folder) {
  const auto in_store = [](const Status& status) {
    return status.with_context("failed to create extension store");
  };
  const std::string fresh = folder + ".new";
  if (const Status status = files.remove_all(fresh); !status.ok()) return in_store(status);
  if (const Status status = files.make_directories(fresh); !status.ok()) return in_store(status);
  for (const std::string& source : sources) {
    if (Status status = add_source(files, source, fresh); !status.ok()) {
      (void)files.remove_all(fresh);  // the next start removes what remains
      return status;
    }
  }
  Result<std::vector<std::string>> names = files.list(fresh);
  if (!names.ok()) return in_store(names.error());
  if (const Status status = files.remove_all(folder); !status.ok()) return in_store(status);
  if (const Status status = files.rename(fresh, folder); !status.ok()) return in_store(status);
  Extensions paths;
  for (const std::string& name : *names) paths.push_back(folder + "/" + name);
  return paths;
}

}  // namespace rqlite::sqlite
