#include "services/history/tail.h"

#include <algorithm>

namespace rqlite::history {
namespace {

bool is_record_of(const Entry& recorded, const execution::GroupApply::Work& work) {
  const command::Header& header = work.command.header;
  if (recorded.header.index != header.index || recorded.header.seed != header.seed ||
      recorded.header.unix_milliseconds != header.unix_milliseconds ||
      recorded.effects.size() != work.effects.size()) {
    return false;
  }
  for (std::size_t i = 0; i < work.effects.size(); i++) {
    const execution::RequestEffect& then = recorded.effects[i];
    const execution::RequestEffect& now = work.effects[i];
    if (!then.has_run && !now.has_run) continue;
    if (then.has_run != now.has_run || then.error != now.error || then.rows != now.rows ||
        then.last_rowid != now.last_rowid || recorded.requests[i] != work.command.requests[i]) {
      return false;
    }
  }
  return true;
}

}  // namespace

std::shared_ptr<const Tail> Tail::find(BlockReader reader, Base start, std::uint64_t offset) {
  std::vector<BlockReader::Place> blocks;
  for (auto place = reader.at(offset); place.ok(); place = reader.at(place->end())) {
    const Block& block = place->header.block;
    if (block.kind != BlockKind::kWrites || block.index <= start.index) continue;
    if (!reader.read(*place).ok()) break;
    blocks.push_back(*place);
  }
  if (blocks.empty()) return nullptr;
  return std::make_shared<Tail>(Tail{std::move(reader), std::move(start), std::move(blocks)});
}

Result<const Entry*> TailCheck::peek() {
  while (true) {
    for (; next_entry_ < entries_.size(); next_entry_++) {
      if (entries_[next_entry_].header.index > tail_->start.index) return &entries_[next_entry_];
    }
    if (next_block_ == tail_->blocks.size()) return static_cast<const Entry*>(nullptr);
    const Result<Block> block = reader_.read(tail_->blocks[next_block_++]);
    if (!block.ok()) return block.error();
    Result<std::vector<Entry>> entries = decode_writes(*block, plain_);
    if (!entries.ok()) return entries.error();
    entries_ = std::move(*entries);
    next_entry_ = 0;
  }
}

Result<bool> TailCheck::agrees_with(std::span<const execution::GroupApply::Work> entries,
                                    std::uint64_t index) {
  for (const execution::GroupApply::Work& each : entries) {
    if (std::ranges::none_of(each.effects, &execution::RequestEffect::has_run)) continue;
    const Result<const Entry*> recorded = peek();
    if (!recorded.ok()) return recorded.error();
    if (*recorded == nullptr) return true;
    if (!is_record_of(**recorded, each)) return false;
    next_entry_++;
  }
  const Result<const Entry*> next = peek();
  if (!next.ok()) return next.error();
  return *next == nullptr || (*next)->header.index > index;
}

}  // namespace rqlite::history
