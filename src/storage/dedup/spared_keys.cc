#include "storage/dedup/spared_keys.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace rqlite::dedup {

BytesView KeptKey::user() const {
  const std::size_t line_break = key.find('\n');
  return line_break == BytesView::npos ? BytesView() : key.substr(line_break + 1);
}

std::size_t SparedKeys::counted_bytes_of(const KeptKey& key) const {
  return std::max(key.record->size(), key_bytes_min_);
}

void SparedKeys::add(KeptKey key) {
  Share& share = by_user_[std::string(key.user())];
  if (!share.keys.empty()) by_rank_.erase(rank_of(share));
  share.counted_bytes += counted_bytes_of(key);
  counted_bytes_ += counted_bytes_of(key);
  const bool is_oldest = share.keys.empty() || key.number < share.keys.front().number;
  share.keys.insert(is_oldest ? share.keys.begin() : share.keys.end(), std::move(key));
  by_rank_.emplace(rank_of(share), &share);
}

KeptKey SparedKeys::take_next() {
  Share& share = *by_rank_.begin()->second;
  return take(share, share.keys.begin());
}

KeptKey SparedKeys::take_newest(BytesView user) {
  Share& share = by_user_.at(std::string(user));
  return take(share, std::prev(share.keys.end()));
}

KeptKey SparedKeys::take(Share& share, std::list<KeptKey>::iterator which) {
  by_rank_.erase(rank_of(share));
  KeptKey key = std::move(*which);
  share.keys.erase(which);
  share.counted_bytes -= counted_bytes_of(key);
  counted_bytes_ -= counted_bytes_of(key);
  if (share.keys.empty()) {
    by_user_.erase(std::string(key.user()));
  } else {
    by_rank_.emplace(rank_of(share), &share);
  }
  return key;
}

void SparedKeys::clear() {
  by_rank_.clear();
  by_user_.clear();
  counted_bytes_ = 0;
}

std::vector<const KeptKey*> SparedKeys::all() const {
  std::vector<const KeptKey*> keys;
  for (const auto& [rank, share] : by_rank_) {
    for (const KeptKey& each : share->keys) keys.push_back(&each);
  }
  std::ranges::sort(keys, {}, &KeptKey::number);
  return keys;
}

}  // namespace rqlite::dedup
