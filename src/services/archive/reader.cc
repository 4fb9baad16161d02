#include "services/archive/reader.h"

#include <utility>

#include "services/archive/content.h"

namespace rqlite::archive {

Result<Bytes> Reader::open(const Object& object, Result<Bytes> stored) const {
  if (!stored.ok()) return stored;
  Result<Bytes> plain = decrypted(std::move(*stored), identities);
  if (!plain.ok()) return plain.error().with_context(bucket().path_of(object));
  return plain;
}

Prefetcher::Prefetcher(const Reader& reader, std::span<const Object> objects)
    : reader_(reader), objects_(objects) {
  for (std::size_t i = 0; i < reader_.storages.size(); i++) request_next();
}

void Prefetcher::request_next() {
  const std::size_t number = taken_ + downloads_.size();
  if (number == objects_.size()) return;
  const std::size_t lane = number % reader_.storages.size();
  if (lane == workers_.size()) workers_.emplace_back("archive-fetch");
  workers_[lane].post([this, lane, number, done = downloads_.emplace_back().taker()] {
    done(Bucket(*reader_.storages[lane], reader_.name).get(objects_[number]));
  });
}

Result<Bytes> Prefetcher::next() {
  Result<Bytes> stored = downloads_.front().get();
  downloads_.pop_front();
  const Object& object = objects_[taken_++];
  request_next();
  return reader_.open(object, std::move(stored));
}

}  // namespace rqlite::archive
