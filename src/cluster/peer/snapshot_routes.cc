#include "cluster/peer/snapshot_routes.h"

#include <functional>
#include <utility>

namespace rqlite::peer {
namespace {

// Bounds a member's reason why a snapshot did not arrive.
constexpr std::size_t kReasonBytesMax = 500;

void offer_snapshot(SnapshotSource& source, net::Request request,
                    std::shared_ptr<net::Reply> reply) {
  const auto from = sender_of(request);
  if (!from) return reply->send(bad_request("the request names no sender"));
  source.offer(*from, [reply](Result<SnapshotOffer> offer) {
    reply->send(offer.ok() ? content(encode(*offer)) : failure(offer.error()));
  });
}

void send_part(SnapshotSource& source, net::Request request, std::shared_ptr<net::Reply> reply) {
  const auto id = number_of(request, "id");
  const auto file = number_of(request, "file");
  const auto offset = number_of(request, "offset");
  if (!id || !file || *file > static_cast<std::uint64_t>(SnapshotFile::kIncoming) || !offset) {
    return reply->send(bad_request("there is no such part"));
  }
  source.part(*id, static_cast<SnapshotFile>(*file), *offset, number_of(request, "packed") == 1,
              [reply](Result<Bytes> part) {
                reply->send(part.ok() ? content(std::move(*part)) : failure(part.error()));
              });
}

void end_transfer(SnapshotSource& source, net::Request request, std::shared_ptr<net::Reply> reply) {
  const auto from = sender_of(request);
  const auto arrived = number_of(request, "arrived");
  if (!from || !arrived)
    return reply->send(bad_request("the request names no sender or no outcome"));
  source.done(*from, number_of(request, "id").value_or(0), *arrived != 0,
              message_in(BytesView(request.body).substr(0, kReasonBytesMax)));
  reply->send(net::Response::bare(200));
}

}  // namespace

void add_snapshot_routes(Routes& routes, SnapshotSource& source) {
  routes.add("GET", kSnapshotPath, std::bind_front(offer_snapshot, std::ref(source)));
  routes.add("GET", kPartPath, std::bind_front(send_part, std::ref(source)));
  routes.add("POST", kSnapshotDonePath, std::bind_front(end_transfer, std::ref(source)));
}

}  // namespace rqlite::peer
