#include "services/backup/packing.h"

#include <utility>

#include "common/age/signature.h"

namespace rqlite::backup {

Packer::Packer(bool compress, Bytes& to) : to_(to) {
  if (compress) gzip_.emplace();
}

Status Packer::begin(const std::vector<age::Recipient>& recipients) {
  if (recipients.empty()) return {};
  const std::size_t start = to_.size();
  Result<age::Encryptor> encryptor = age::Encryptor::begin(recipients, to_);
  if (!encryptor.ok()) return encryptor.error();
  encryptor_ = std::move(*encryptor);
  note_output(start);
  return {};
}

Status Packer::add(BytesView piece) {
  if (!gzip_) return emit(piece);
  Bytes compressed;
  gzip_->add(piece, compressed);
  return emit(compressed);
}

Result<std::string> Packer::finish() {
  if (gzip_) {
    Bytes compressed;
    gzip_->finish(compressed);
    RETURN_IF_ERROR(emit(compressed));
  }
  if (!encryptor_) return std::string();
  const std::size_t start = to_.size();
  RETURN_IF_ERROR(encryptor_->finish(to_));
  note_output(start);
  return checksum_.finish();
}

Status Packer::emit(BytesView bytes) {
  if (!encryptor_) {
    to_ += bytes;
    return {};
  }
  const std::size_t start = to_.size();
  RETURN_IF_ERROR(encryptor_->add(bytes, to_));
  note_output(start);
  return {};
}

Unpacker::Unpacker(GetIdentities identities, OnPiece take)
    : identities_(std::move(identities)), take_(std::move(take)) {}

Status Unpacker::add(BytesView piece) {
  Bytes head;
  if (head_) {
    *head_ += piece;
    if (head_->size() < age::kSignatureBytes) return {};
    piece = head = *std::exchange(head_, std::nullopt);
    if (age::is_encrypted(head)) {
      Result<std::vector<age::Identity>> identities = identities_();
      if (!identities.ok()) return identities.error();
      decryptor_.emplace(std::move(*identities),
                         [this](BytesView plain) { return add_decrypted(plain); });
    }
  }
  return decryptor_ ? decryptor_->add(piece) : add_decrypted(piece);
}

Status Unpacker::add_decrypted(BytesView piece) {
  Bytes head;
  if (decrypted_head_) {
    *decrypted_head_ += piece;
    if (decrypted_head_->size() < kGzipHead.size()) return {};
    piece = head = *std::exchange(decrypted_head_, std::nullopt);
    if (head.starts_with(kGzipHead)) gunzip_.emplace(take_);
  }
  return gunzip_ ? gunzip_->add(piece) : take_(piece);
}

Status Unpacker::finish() {
  if (head_) RETURN_IF_ERROR(add_decrypted(*head_));
  if (decryptor_) RETURN_IF_ERROR(decryptor_->finish());
  if (decrypted_head_) return take_(*decrypted_head_);
  return gunzip_ ? gunzip_->finish() : Status();
}

}  // namespace rqlite::backup
