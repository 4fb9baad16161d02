#pragma once

#include <gtest/gtest.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "cluster/peer/peer_protocol.h"
#include "cluster/peer/snapshot_fetch.h"
#include "common/base/mutex.h"
#include "peer/peer_stand_in.h"
#include "peer/raft_ids.h"
#include "storage/raft/members.h"

namespace rqlite::peer {

// The other members of its cluster.
inline constexpr raft::RaftId kSender(2);
inline constexpr raft::RaftId kOther(3);

// A member that sends a snapshot, as the test says.
class SnapshotSender {
 public:
  enum class Does { kSends, kCutsShort, kIsSilent, kHoldsItNoMore };

  explicit SnapshotSender(raft::RaftId id) : id_(id) {
    offer_.id = 77;
    offer_.record.index = raft::Index(100);
    offer_.record.term = raft::Term(3);
    offer_.record.conf_state = raft::encode_members({{kSelf, kSender, kOther}, {}});
    holds("the main file");
    port_.answer([this](const PeerStandIn::Asked& asked, const std::shared_ptr<net::Reply>& reply) {
      answer(asked, reply);
    });
  }

  void holds(Bytes main) {
    main_ = std::move(main);
    offer_.main_bytes = main_.size();
  }
  void is_loading(Bytes incoming) {
    offer_.record.state.incoming = {9, incoming.size(), raft::Term(3)};
    incoming_ = std::move(incoming);
  }
  void keeps(Bytes outcomes, std::uint64_t checksum) {
    offer_.record.state.journal = {1, outcomes.size(), checksum};
    outcomes_ = std::move(outcomes);
  }
  [[nodiscard]] SnapshotFetch::Contact contact() const { return {id_, port_.address(), "mine"}; }
  // Blocks until the member reports the outcome: "arrived=1&id=77".
  std::string outcome() EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    while (told_.empty()) changed_.wait(mutex_);
    return std::exchange(told_, {});
  }
  // The reason that came with the outcome.
  std::string reason() EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    return reason_;
  }
  // Blocks until `count` parts were requested.
  void await_parts(std::size_t count) EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    while (parts_.size() < count) changed_.wait(mutex_);
  }
  // "file 0 from 0", in the order of the requests.
  std::vector<std::string> parts() EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    return parts_;
  }
  std::vector<PeerStandIn::Asked> asked() { return port_.asked(); }

  // Set before the fetch begins.
  SnapshotOffer offer_;
  // What happens to the responses: to the request for an offer, and to the n-th request for a part,
  // from 0. May change them.
  std::function<Does(net::Response&)> on_offer_ = [](net::Response&) { return Does::kSends; };
  std::function<Does(std::size_t, net::Response&)> on_part_ = [](std::size_t, net::Response&) {
    return Does::kSends;
  };

 private:
  static net::Response says(Bytes body) { return {200, net::kTextType, {}, std::move(body)}; }

  void answer(const PeerStandIn::Asked& asked, const std::shared_ptr<net::Reply>& reply)
      EXCLUDES(mutex_) {
    const std::size_t query = asked.target.find('?');
    const std::string path = asked.target.substr(0, query);
    if (path == kSnapshotPath) {
      net::Response response = says(encode(offer_));
      const Does what = on_offer_(response);
      send(what, std::move(response), reply);
    } else if (path == kPartPath) {
      give_part(asked, reply);
    } else {
      reply->send(says(""));
      MutexLock lock(mutex_);
      reason_ = asked.body;
      told_ = asked.target.substr(query + 1);
      changed_.notify_all();
    }
  }
  void give_part(const PeerStandIn::Asked& asked, const std::shared_ptr<net::Reply>& reply)
      EXCLUDES(mutex_) {
    const bool packed = asked.target.ends_with("&packed=1");
    const auto number = [&](const std::string& name) {
      return std::stoull(asked.target.substr(asked.target.find(name + "=") + name.size() + 1));
    };
    const std::uint64_t file = number("file");
    const std::uint64_t offset = number("offset");
    const Bytes& content = file == 0 ? main_ : file == 1 ? outcomes_ : incoming_;
    EXPECT_EQ(number("id"), offer_.id);
    const Bytes part = encode_part(content.substr(offset, kPartBytes));
    net::Response response = says(packed ? pack(part) : part);
    std::size_t count = 0;
    {
      MutexLock lock(mutex_);
      count = parts_.size();
      parts_.push_back("file " + std::to_string(file) + " from " + std::to_string(offset));
    }
    const Does what = on_part_(count, response);
    send(what, std::move(response), reply);
    MutexLock lock(mutex_);
    changed_.notify_all();
  }
  void send(Does what, net::Response response, const std::shared_ptr<net::Reply>& reply) {
    switch (what) {
      case Does::kSends:
        return reply->send(std::move(response));
      case Does::kCutsShort:
        response.body.resize(response.body.size() / 2);
        reply->begin(std::move(response));  // and nothing more
        return;
      case Does::kIsSilent:
        return port_.leave(reply);
      case Does::kHoldsItNoMore:
        return reply->send(failure({Code::kUnavailable, "this snapshot is not held any more"}));
    }
  }

  const raft::RaftId id_;
  Bytes main_;
  Bytes outcomes_;
  Bytes incoming_;

  Mutex mutex_;
  CondVar changed_;
  std::vector<std::string> parts_ GUARDED_BY(mutex_);
  std::string told_ GUARDED_BY(mutex_);
  Bytes reason_ GUARDED_BY(mutex_);

  PeerStandIn port_;  // last, because it answers until it is destroyed
};

}  // namespace rqlite::peer
