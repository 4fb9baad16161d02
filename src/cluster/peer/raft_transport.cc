#include "cluster/peer/raft_transport.h"

#include <fmt/format.h>
#include <xxhash.h>

#include <optional>
#include <utility>

#include "cluster/peer/peer_protocol.h"
#include "common/base/log.h"
#include "common/net/socket.h"

namespace rqlite::peer {
namespace {

using namespace std::chrono_literals;

// Retries soon, so that a member gets messages as soon as it is back. Gives up a connection soon
// too: if its first packets were lost, it is made long after the network has recovered.
constexpr auto kDialAgain = 100ms;
constexpr auto kDialTimeout = 1s;
// Bounds the messages that wait for a stream: there is room for votes and heartbeats, not for large
// entries.
constexpr std::size_t kWaitingBytesMax = 64 << 10;

net::FrameStream::Options stream_options() {
  net::FrameStream::Options options;
  options.frame_bytes_max = kFrameBytesMax;
  // Older messages are useless: Raft has sent them again, or newer ones.
  options.silence_max = 2s;
  options.accepts_work = true;  // the turn for a lone message: see raft::DriverThread
  return options;
}

void close_all(const std::vector<std::shared_ptr<net::FrameStream>>& streams) {
  for (const auto& stream : streams) stream->close();
}

}  // namespace

std::string hash_of_name(std::string_view node_id) {
  return fmt::format("{:016x}", XXH3_64bits(node_id.data(), node_id.size()));
}

bool LargeEntries::note(BytesView message, bool something_waits) {
  if (message.size() < kBytesMin) return true;
  const std::optional<raft::MessageContent> content = raft::peek_message(message);
  if (!content) return true;
  if (something_waits && content->term == term_ && content->before == before_) return false;
  term_ = content->term;
  before_ = content->before;
  return true;
}

bool LinkTrouble::failed(const std::string& why, bool is_refusal, TimePoint now) {
  if (!failing_since_) failing_since_ = now;
  if (why == told_) return false;
  const bool is_due =
      told_.empty() ? now - *failing_since_ >= options_.patience : now - told_at_ >= options_.pause;
  if (!is_due && !is_refusal) return false;
  told_ = why;
  told_at_ = now;
  return true;
}

bool LinkTrouble::over() {
  failing_since_.reset();
  return !std::exchange(told_, {}).empty();
}

RaftTransport::Streams RaftTransport::Link::drop(std::uint64_t& numbers) {
  Streams gone;
  for (Way& way : ways) {
    if (way.stream) gone.push_back(std::exchange(way.stream, nullptr));
    // A connection in progress leads to the old address: with a new number, on_dialed() ignores it.
    way.dialing = false;
    way.number = ++numbers;
    way.not_before = TimePoint();
  }
  return gone;
}

RaftTransport::RaftTransport(raft::RaftId self, std::string address, net::Client& client,
                             const Clock& clock, Listener& listener,
                             std::function<command::Release()> release, Starts* starts)
    : self_(self),
      address_(std::move(address)),
      release_(std::move(release)),
      starts_(starts),
      client_(client),
      clock_(clock),
      listener_(listener) {}

RaftTransport::~RaftTransport() { close(); }

void RaftTransport::set_members(const std::string& pass, const replica::Membership& membership) {
  Streams gone;
  {
    MutexLock lock(mutex_);
    // The next streams show the new pass, from which members that are behind learn it.
    const bool is_known = pass_.empty() || pass_ == pass;
    pass_ = pass;
    for (auto each = links_.begin(); each != links_.end();) {
      const replica::Membership::Entry* entry = membership.find(each->first);
      // A node that is not in the membership yet keeps its link.
      const std::string known = entry == nullptr ? "" : entry->member.raft_address;
      const bool stays = known == each->second.known || known == each->second.address;
      if (!stays || !is_known) {
        for (auto& stream : each->second.drop(numbers_)) gone.push_back(std::move(stream));
      }
      each = stays ? std::next(each) : links_.erase(each);
    }
    for (const auto& [id, entry] : membership.entries()) {
      if (id == self_) continue;
      Link& link = links_[id];
      if (link.known != entry.member.raft_address) {
        link.address = link.known = entry.member.raft_address;
      }
      link.node_id = entry.member.node_id;
      link.is_only_voter = entry.votes && membership.voters() == 1;
    }
  }
  close_all(gone);
}

void RaftTransport::learn(raft::RaftId id, const std::string& address, const std::string& pass) {
  if (id == self_ || address.empty()) return;
  Streams gone;
  {
    MutexLock lock(mutex_);
    if (closed_) return;
    if (pass_.empty() || cluster_in(pass_) == cluster_in(pass)) pass_ = pass;
    Link& link = links_[id];
    if (link.address == address || (!link.address.empty() && !link.is_only_voter)) return;
    link.address = address;
    gone = link.drop(numbers_);
  }
  close_all(gone);
}

bool RaftTransport::Way::wait(BytesView message) {
  if (!dialing || waiting_bytes + message.size() > kWaitingBytesMax) return false;
  waiting.emplace_back(message);
  waiting_bytes += message.size();
  return true;
}

void RaftTransport::send(raft::RaftId to, raft::MessageKind kind, BytesView message) {
  const Lane lane = kind == raft::MessageKind::kEntries ? Lane::kLog : Lane::kSigns;
  const bool is_snapshot = kind == raft::MessageKind::kSnapshot;
  std::shared_ptr<net::FrameStream> stream;
  {
    MutexLock lock(mutex_);
    const auto found = links_.find(to);
    if (found != links_.end()) {
      Way& way = found->second.way(lane);
      stream = way.stream;
      if (stream && !way.large.note(message, stream->waiting_bytes() > 0)) return;
      if (!stream) {
        dial(to, found->second, lane);
        // The core has to know at once whether a snapshot's message was sent.
        if (!is_snapshot && way.wait(message)) return;
      }
    }
  }
  const BytesView last(is_snapshot ? &kSnapshotFrame : &kMessageFrame, 1);
  const bool sent = stream && stream->send(message, last);
  {
    MutexLock lock(mutex_);
    if (const auto found = links_.find(to); found != links_.end()) {
      PeerReport& counts = found->second.counts;
      counts.sent += sent ? 1 : 0;
      counts.sent_bytes += sent ? message.size() : 0;
      counts.lost += sent ? 0 : 1;
    }
  }
  if (is_snapshot) listener_.on_snapshot_sent(to, sent);
  if (!sent) listener_.on_unreachable(to);
}

void RaftTransport::dial(raft::RaftId to, Link& link, Lane lane) {
  Way& way = link.way(lane);
  if (closed_ || way.dialing || clock_.now() < way.not_before) return;
  if (starts_ != nullptr && !starts_->has_begun()) return;
  way.dialing = true;
  way.number = ++numbers_;
  way.not_before = clock_.now() + kDialAgain;
  link.counts.connects++;
  net::HeaderFields headers = {{std::string(kClusterHeader), pass_},
                               {std::string(kFromHeader), to_text(self_)},
                               {std::string(kToHeader), to_text(to)},
                               {std::string(kAddressHeader), address_},
                               {std::string(kReleaseHeader), command::to_text(release_())}};
  if (!link.node_id.empty()) headers.emplace_back(kToNameHeader, hash_of_name(link.node_id));
  if (starts_ != nullptr) headers.emplace_back(kStartsHeader, starts_->own());
  client_.upgrade({.address = link.address,
                   .target = std::string(kStreamPath) + (lane == Lane::kLog ? "?log" : ""),
                   .headers = std::move(headers),
                   .timeout = kDialTimeout,
                   .reach_timeout = kDialTimeout},
                  std::string(kStreamProtocol),
                  [this, to, lane, number = way.number](net::UpgradeResult result) {
                    on_dialed(to, lane, number, std::move(result));
                  });
}

RaftTransport::Link* RaftTransport::find(raft::RaftId to, Lane lane, std::uint64_t number) {
  const auto found = links_.find(to);
  if (found == links_.end() || found->second.way(lane).number != number) return nullptr;
  return &found->second;
}

void RaftTransport::on_dialed(raft::RaftId to, Lane lane, std::uint64_t number,
                              net::UpgradeResult result) {
  std::shared_ptr<net::FrameStream> stream;
  std::vector<Bytes> waiting;
  {
    MutexLock lock(mutex_);
    Link* link = find(to, lane, number);
    if (link == nullptr || closed_) return;
    Way& way = link->way(lane);
    way.dialing = false;
    waiting = std::exchange(way.waiting, {});
    way.waiting_bytes = 0;
    if (result.upgraded.ok()) {
      stream = std::make_shared<net::FrameStream>(std::move(result.upgraded->socket),
                                                  result.upgraded->received, stream_options());
      way.stream = stream;
      way.large = LargeEntries();  // entries in flight on the last stream are lost
      link->counts.sent += waiting.size();
      for (const Bytes& message : waiting) link->counts.sent_bytes += message.size();
      if (link->trouble.over())
        log("transport", "node at {} accepts messages again", link->address);
    } else {
      link->counts.lost += waiting.size();
      note_trouble(*link, result.upgraded.error());
    }
  }
  if (!stream) {
    if (!waiting.empty()) listener_.on_unreachable(to);
    return;
  }
  // The Raft thread may already send newer messages on this stream. Raft accepts any order.
  for (const Bytes& message : waiting) stream->send(message, BytesView(&kMessageFrame, 1));
  // Nothing arrives on this stream; it is read to notice its end.
  stream->start([](const Bytes&) {},
                [this, to, lane, number](const Status&) { on_way_closed(to, lane, number); });
}

// An operator may have to act.
void RaftTransport::note_trouble(Link& link, const Status& why) {
  const bool is_refusal = why.code() == Code::kInvalid;
  if (!link.trouble.failed(why.text(), is_refusal, clock_.now())) return;
  if (is_refusal) {
    log("transport", "node at {} refuses this node's messages: {}", link.address, why.text());
  } else {
    log("transport", "cannot send messages to the node at {}: {}", link.address, why.text());
  }
}

void RaftTransport::on_way_closed(raft::RaftId to, Lane lane, std::uint64_t number) {
  std::shared_ptr<net::FrameStream> stream;
  {
    MutexLock lock(mutex_);
    Link* link = find(to, lane, number);
    if (link == nullptr) return;
    stream = std::exchange(link->way(lane).stream, nullptr);
  }
  listener_.on_unreachable(to);
}

void RaftTransport::accept(raft::RaftId from, Lane lane, std::unique_ptr<net::Socket> socket,
                           BytesView received) {
  // Read on the client's thread, because other requests may keep the port's threads busy for longer
  // than a leader may be silent.
  std::unique_ptr<net::Socket> adopted = client_.adopt(std::move(socket));
  if (!adopted) return;
  auto stream = std::make_shared<net::FrameStream>(std::move(adopted), received, stream_options());
  std::shared_ptr<net::FrameStream> before;
  std::uint64_t number = 0;
  {
    MutexLock lock(mutex_);
    if (closed_) return;
    Source& source = sources_[{from, lane}];
    before = std::exchange(source.stream, stream);
    number = source.number = ++numbers_;
  }
  stream->start([this, from](Bytes frame) { on_frame(from, std::move(frame)); },
                [this, from, lane, number](const Status&) {
                  std::shared_ptr<net::FrameStream> gone;
                  MutexLock lock(mutex_);
                  const auto found = sources_.find({from, lane});
                  if (found == sources_.end() || found->second.number != number) return;
                  gone = std::move(found->second.stream);
                  sources_.erase(found);
                });
  // A member that connects again has given up its last stream.
  if (before) before->close();
}

void RaftTransport::on_frame(raft::RaftId from, Bytes frame) {
  if (frame.empty()) return;
  const char kind = frame.back();
  frame.pop_back();
  {
    MutexLock lock(mutex_);
    Heard& heard = heard_[from];
    heard.at = clock_.now();
    heard.messages++;
  }
  if (kind == kMessageFrame) listener_.on_message(from, std::move(frame));
  if (kind == kSnapshotFrame) listener_.on_snapshot(from, std::move(frame));
}

TimePoint RaftTransport::heard_at(raft::RaftId peer) {
  MutexLock lock(mutex_);
  const auto found = heard_.find(peer);
  return found == heard_.end() ? TimePoint() : found->second.at;
}

std::vector<RaftTransport::PeerReport> RaftTransport::report() {
  std::vector<PeerReport> reports;
  MutexLock lock(mutex_);
  for (const auto& [id, link] : links_) {
    PeerReport& report = reports.emplace_back(link.counts);
    report.id = id;
    report.address = link.address;
    if (const auto heard = heard_.find(id); heard != heard_.end()) {
      report.received = heard->second.messages;
      report.heard_at = heard->second.at;
    }
    for (const Way& way : link.ways) {
      if (!way.stream) continue;
      report.connected = true;
      if (!report.round_trip) report.round_trip = way.stream->round_trip();
    }
  }
  return reports;
}

void RaftTransport::close() {
  Streams gone;
  {
    MutexLock lock(mutex_);
    closed_ = true;
    for (auto& [id, link] : links_) {
      for (auto& stream : link.drop(numbers_)) gone.push_back(std::move(stream));
    }
    links_.clear();
    for (const auto& [from, source] : std::exchange(sources_, {})) gone.push_back(source.stream);
  }
  close_all(gone);
}

}  // namespace rqlite::peer
