#include "api/http/upload.h"

#include <algorithm>
#include <utility>

#include "common/base/log.h"

namespace rqlite::http {
namespace {

constexpr BytesView kDatabaseHead = "SQLite format";
constexpr std::size_t kReadBytes = 256 << 10;

class UploadSource final : public net::BodySource,
                           public std::enable_shared_from_this<UploadSource> {
 public:
  explicit UploadSource(std::shared_ptr<Upload> upload) : upload_(std::move(upload)) {}

  void next(Then then) override {
    // The call that sends the body may end before the read does.
    upload_->read(at_, [self = shared_from_this(), then = std::move(then)](Result<Bytes> piece) {
      if (piece.ok()) self->at_ += piece->size();
      then(std::move(piece));
    });
  }

 private:
  const std::shared_ptr<Upload> upload_;
  std::uint64_t at_ = 0;
};

}  // namespace

Upload::~Upload() {
  if (!file_) return;
  file_.reset();
  // Deleting a large file takes a while.
  worker_.post([&files = files_, path = path_] {
    if (Status removed = files.remove(path); !removed.ok()) {
      log("http", "cannot remove an uploaded file: {}", removed.text());
    }
  });
}

bool Upload::is_database() const {
  return size_ > kDatabaseHead.size() && head_.starts_with(kDatabaseHead);
}

bool Upload::keep(BytesView piece) {
  if (file_ || size_ + piece.size() > kMemoryBytes) return false;
  size_ += piece.size();
  head_ += piece;
  return true;
}

void Upload::write(Bytes piece, std::function<void(const Status&)> done) {
  if (keep(piece)) return done({});
  worker_.post([self = shared_from_this(), piece = std::move(piece), done = std::move(done)] {
    done(self->append(piece));
  });
}

Status Upload::append(BytesView piece) {
  if (!file_) {
    Result<std::unique_ptr<File>> made = files_.open(path_, FileSystem::Open::kCreateOrTruncate);
    if (!made.ok()) return made.error();
    file_ = std::move(*made);
    RETURN_IF_ERROR(file_->write(0, head_));
  }
  RETURN_IF_ERROR(file_->write(size_, piece));
  size_ += piece.size();
  // A database has to be synced in the end. If it piled up in the system's cache until then, the
  // system might write it all at once, and syncs of the log would wait behind it.
  if (!is_database() || size_ - synced_ < kUnsyncedBytesMax) return {};
  return file_->sync_data_in_pieces(std::exchange(synced_, size_), size_);
}

void Upload::read(std::uint64_t offset, std::function<void(Result<Bytes>)> then) {
  if (!file_) {
    const std::size_t at = static_cast<std::size_t>(std::min<std::uint64_t>(offset, head_.size()));
    return then(Bytes(BytesView(head_).substr(at)));
  }
  worker_.post([self = shared_from_this(), offset, then = std::move(then)] {
    Bytes piece(kReadBytes, '\0');
    const Result<std::size_t> got = self->file_->read(offset, piece.data(), piece.size());
    if (!got.ok()) return then(got.error());
    piece.resize(*got);
    then(std::move(piece));
  });
}

Result<Bytes> Upload::content(std::size_t bytes_max) {
  if (size_ > bytes_max) return Status(Code::kTooLarge, "the text is too large");
  if (!file_) return head_;
  return files_.read_file(path_);
}

Result<std::string> Upload::take_file() {
  if (!file_) RETURN_IF_ERROR(append({}));
  file_.reset();
  return path_;
}

std::shared_ptr<net::BodySource> source_of(std::shared_ptr<Upload> upload) {
  return std::make_shared<UploadSource>(std::move(upload));
}

}  // namespace rqlite::http
