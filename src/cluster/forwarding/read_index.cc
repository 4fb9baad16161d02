#include "cluster/forwarding/read_index.h"

#include <cstddef>
#include <utility>
#include <vector>

#include "cluster/forwarding/forwarder.h"
#include "cluster/peer/peer_protocol.h"
#include "storage/replica/consensus.h"
#include "storage/replica/store.h"

namespace rqlite::forwarding {
namespace {

// GET, of a leader: BatchResults without results.
constexpr std::string_view kReadIndexPath = "/peer/2/read-index";
constexpr std::size_t kIndexAnswerBytesMax = 4 << 10;

class IndexRead final : public raft::Read {
 public:
  IndexRead(const Clock& clock, FollowerReads::OnIndex then)
      : clock_(clock), deadline_(clock.now() + FollowerReads::kWaitMax), then_(std::move(then)) {}
  void ready(raft::Index index) override { then_(index); }
  void failed(const Status& why) override { then_(why); }
  [[nodiscard]] bool is_late() const override { return clock_.now() >= deadline_; }

 private:
  const Clock& clock_;
  const TimePoint deadline_;
  const FollowerReads::OnIndex then_;
};

}  // namespace

void fetch_read_index(net::Client& client, std::string address, net::HeaderFields headers,
                      FollowerReads::OnIndex then) {
  client.fetch({.address = std::move(address),
                .target = std::string(kReadIndexPath),
                .headers = std::move(headers),
                .timeout = FollowerReads::kWaitMax,
                .connect_timeout = FollowerReads::kWaitMax},
               kIndexAnswerBytesMax, [then = std::move(then)](const net::CallResult& result) {
                 const auto answer = outcome_in(result, peer::decode_batch_results);
                 answer.ok() ? then(answer->index) : then(answer.error());
               });
}

void add_read_index_route(peer::Routes& routes, replica::Store& store, const Clock& clock) {
  routes.add("GET", kReadIndexPath, [&store, &clock](const net::Request&, const auto& reply) {
    std::vector<std::unique_ptr<raft::Read>> reads;
    reads.push_back(index_read(clock, [reply](const Result<raft::Index>& index) {
      reply->send(index.ok() ? peer::content(encode(peer::BatchResults{*index, {}}))
                             : peer::failure_as_leader(index.error()));
    }));
    store.consensus().read(std::move(reads));
  });
}

std::unique_ptr<raft::Read> index_read(const Clock& clock, FollowerReads::OnIndex then) {
  return std::make_unique<IndexRead>(clock, std::move(then));
}

}  // namespace rqlite::forwarding
