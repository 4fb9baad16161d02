#include "services/history/interval.h"

#include <fmt/format.h>

#include <array>

#include "common/base/text.h"
#include "services/history/tail.h"

namespace rqlite::history {

Bytes Seal::encode() const {
  Bytes body(1, static_cast<char>(lineage));
  append_number(body, last);
  return encode_block({BlockKind::kSeal, index, unix_milliseconds, body});
}

Result<Seal> Seal::decode(const Block& block) {
  if (block.kind != BlockKind::kSeal || block.body.size() != kBytes - kBlockHeaderBytes ||
      static_cast<snapshot::Lineage>(block.body[0]) > snapshot::Lineage::kInstalled) {
    return Status(Code::kFailed, "a seal is malformed, or of a later release");
  }
  return Seal{block.index, block.unix_milliseconds, static_cast<snapshot::Lineage>(block.body[0]),
              load_number<std::uint64_t>(&block.body[1])};
}

void Interval::extend_by(std::shared_ptr<const Tail> later) {
  if (!later || later->last() <= last) return;
  tail_after = std::exchange(last, later->last());
  tail = std::move(later);
}

std::string interval_name(std::uint64_t index) { return fmt::format("{:020}", index); }

Result<std::vector<std::string>> list_history(FileSystem& files, const std::string& folder) {
  const Result<FileSystem::Kind> kind = files.kind(folder);
  if (!kind.ok()) return kind.error();
  if (*kind != FileSystem::Kind::kDirectory) return std::vector<std::string>();
  Result<std::vector<std::string>> names = files.list(folder);
  if (!names.ok()) return names;
  std::erase_if(*names, [](const std::string& name) {
    const std::string stem = name.substr(0, name.find('.'));
    return stem != interval_name(to_number(stem).value_or(0)) && stem != kChecksumName &&
           stem != kTailName && stem != kClustersName;
  });
  return names;
}

Result<BlockReader> BlockReader::open(FileSystem& files, const std::string& path) {
  Result<std::unique_ptr<File>> file = files.open(path, FileSystem::Open::kReadOnly);
  if (file.ok()) return BlockReader(files, path, std::move(*file));
  return BlockReader(files, path, nullptr).failure_at(0, file.error());
}

Status BlockReader::failure_at(std::uint64_t offset, const Status& why) const {
  if (const Result<bool> exists = files_->exists(path_); exists.ok() && !*exists) return dropped();
  return why.with_context(fmt::format("{} at byte {}", path_, offset));
}

Result<BlockReader::Place> BlockReader::at(std::uint64_t offset) {
  std::array<char, kBlockHeaderBytes> bytes{};
  const Result<std::size_t> got = file_->read(offset, bytes.data(), bytes.size());
  if (!got.ok()) return got.error();
  const Result<BlockHeader> header = decode_header({bytes.data(), *got});
  if (!header.ok()) return failure_at(offset, header.error());
  return Place{*header, offset};
}

Result<std::vector<BlockReader::Place>> BlockReader::find(BlockKind kind, std::uint64_t bytes) {
  std::vector<Place> places;
  for (std::uint64_t offset = 0; offset < bytes;) {
    const Result<Place> place = at(offset);
    if (!place.ok()) return place.error();
    if (place->header.block.kind == kind) places.push_back(*place);
    offset = place->end();
  }
  return places;
}

Result<Block> BlockReader::read(const Place& place) {
  body_.resize(place.header.body_bytes);
  const Result<std::size_t> got =
      file_->read(place.offset + kBlockHeaderBytes, body_.data(), body_.size());
  if (!got.ok()) return got.error();
  Result<Block> block = place.header.with_body({body_.data(), *got});
  if (!block.ok()) return failure_at(place.offset, block.error());
  return block;
}

}  // namespace rqlite::history
