#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/bootstrap/founding_round.h"
#include "cluster/bootstrap/founding_vote.h"
#include "common/base/random.h"

namespace rqlite::bootstrap {

// Simulates nodes that found a cluster, in one thread. A seed decides which messages arrive late,
// in another order, twice or never, and when nodes crash, restart and lose their data.
//
// A node's disk holds its vote and its cluster's id, which both survive a crash.
class FoundingSim {
 public:
  struct Setup {
    std::size_t nodes = 3;
    std::vector<std::uint64_t> expect;  // of each node; the last value is for the rest
    bool lists_differ = false;          // each lookup returns only some of the addresses
    bool one_is_emptied = false;        // once, at any time
  };

  FoundingSim(Setup setup, std::uint64_t seed);

  // Simulates one random event.
  void step();
  // Runs all nodes, delivers every message, and lets each node try in turn. False: after many
  // tries, they are not all in one cluster.
  bool settle();

  // The clusters that a node has founded, and of which a majority of members still has its data.
  [[nodiscard]] std::set<std::string> living_clusters() const;
  [[nodiscard]] std::string describe() const;

 private:
  struct Message {
    std::size_t from = 0;
    std::size_t to = 0;         // by address: the node that has it when the message arrives
    std::uint64_t call_of = 0;  // which of the sender's calls()
    std::size_t place = 0;      // the index in those
    FoundingRequest request;
    std::optional<FoundingRound::Reply> reply;  // set on the way back
  };
  struct Node {
    raft::RaftId id;
    std::uint64_t expect = 0;
    // On its disk.
    FoundingVote::State vote;
    std::string cluster_id;
    bool is_cut_off = false;
    // In its memory.
    bool is_up = false;
    int patience = 0;
    std::vector<std::string> addresses;
    std::optional<FoundingRound> round;
    std::uint64_t call_of = 0;
    std::vector<FoundingRound::Reply> replies;  // to the calls in flight
    std::set<std::size_t> missing;              // of these
  };

  static std::string address_of(std::size_t number) { return "host:" + std::to_string(number); }
  static std::size_t number_of(const std::string& address) {
    return std::stoul(address.substr(address.find(':') + 1));
  }

  std::size_t any(std::size_t bound) { return static_cast<std::size_t>(random_.below(bound)); }
  std::vector<std::string> look_addresses_up();
  void begin_round(Node& node, std::size_t number);
  void send_calls(Node& node, std::size_t number);
  void end_step_of_round(Node& node, std::size_t number);
  void deliver(Message message);
  FoundingRound::Reply answer(std::size_t number, const FoundingRequest& request);
  void found(Node& node);
  void join(Node& node, std::size_t number);
  void empty(std::size_t number);
  void kill(Node& node);
  void cut();

  const Setup setup_;
  Random random_;
  std::vector<Node> nodes_;
  std::vector<Message> under_way_;
  std::map<std::string, std::set<raft::RaftId>> founded_;  // members by cluster
  std::uint64_t calls_ = 0;
  std::uint64_t ids_ = 0;
  bool emptied_ = false;
};

}  // namespace rqlite::bootstrap
