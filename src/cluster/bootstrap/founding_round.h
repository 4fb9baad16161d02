#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/bootstrap/founding_messages.h"

namespace rqlite::bootstrap {

// One attempt of a node to found a cluster with others: what it asks which nodes, and what follows
// from their answers. Holds no thread, lock, clock or socket. The caller sends all calls() at once,
// also those to this node, passes the replies to take(), and repeats this until there are no calls.
//
//   views    Finds the nodes at all addresses that this node, or any that answers, knows.
//   prepare  Asks for promises for a ballot on an attempt: the one that this node is bound to, or a
//            new one. Asks this node first, so that no ballot is ever used twice.
//   accept   Asks the nodes to accept a verdict on the attempt.
//   learn    Tells them the verdict.
//
// Two clusters never result, even if messages are lost, late or duplicated and nodes crash, as long
// as data directories are kept. The argument:
//
// 1. An attempt is decided once: its parties are the acceptors of Paxos. Their majorities overlap,
//    a ballot is prepared before a verdict is proposed, and a verdict that a majority may have
//    accepted is proposed again. So a majority of the parties can finish what a crashed node began.
// 2. kFound is first proposed only by a node that has seen ALL parties bound to the attempt, in one
//    ballot. A party is bound to one attempt at a time, and is released only when kDrop is decided.
//    So of two attempts with a common party, at most one is ever founded.
// 3. The parties of a new attempt are all its members and a majority of the whole list: all nodes
//    and addresses known to any node that answers, including those that do not answer. So attempts
//    over the same list have a common party, and so have attempts with a common member.
// 4. A released party answers kNever to late questions about the attempt. That proves that it was
//    dropped, because all parties of a founded attempt were bound to it. This needs no memory of
//    old attempts: a node's ballots only grow, and an attempt contains its first ballot.
//
// A node counts once, however many addresses it has. All members of a cluster reach each other, so
// for one address family, IPv4 or IPv6, the list has one address of each node. Silent addresses of
// the other family may belong to nodes that answer.
//
// What it cannot detect: lists without a common node, a list that names some nodes only by IPv4 and
// others only by IPv6, and a party whose directory is emptied while a cluster is founded. That
// party is no acceptor any more, but only the count shows it. An attempt needs answers from as many
// nodes as are expected. So if all nodes of the list are expected, a single one that kept its data
// warns the others.
class FoundingRound {
 public:
  struct Self {
    raft::RaftId id;
    std::string raft_address;
    std::uint64_t expect = 0;            // how many members a new cluster has; 0: founds none
    std::vector<std::string> addresses;  // that it was given, with or without its own
    TimeZone time_zone = {};             // for the new cluster
  };
  struct Call {
    std::string address;
    FoundingRequest request;
  };
  // The reply to a call: what its kind is answered with, or nothing.
  struct Reply {
    std::optional<FounderView> view;
    std::optional<FoundingVote::Answer> vote;
    std::string failure;  // why there is neither
  };
  enum class Ending {
    kWaits,    // for other nodes, or a later round
    kCluster,  // a node has a cluster, which this one should join
    kDropped,
    kFounded,  // and the parties that answer know it
  };

  // `patience`: how many rounds in a row this node has waited for others to act. `make_cluster_id`
  // makes a random one.
  FoundingRound(Self self, int patience, std::function<std::string()> make_cluster_id);

  // Empty: the round is over.
  [[nodiscard]] const std::vector<Call>& calls() const { return calls_; }
  // In the order of the calls.
  void take(const std::vector<Reply>& replies);

  [[nodiscard]] Ending outcome() const { return outcome_; }
  // Whether another node is expected to act.
  [[nodiscard]] bool waits_for_another() const { return waits_for_another_; }
  // What it waits for, as text for the log.
  [[nodiscard]] const std::string& why() const { return why_; }
  // The addresses that did not answer at first, with the reason.
  [[nodiscard]] const std::map<std::string, std::string>& silent() const { return silent_; }
  [[nodiscard]] const std::optional<Attempt>& attempt() const { return attempt_; }

 private:
  enum class Phase { kViews, kOwnPromise, kPrepare, kAccept, kLearn, kOver };

  void ask_for_views(const std::vector<std::string>& addresses);
  void take_views(const std::vector<Reply>& replies);
  void decide();
  void resume(const Attempt& attempt);
  void begin();
  // Possible members of a new cluster, in an order that is the same on all nodes.
  [[nodiscard]] std::vector<const FounderView*> candidates() const;
  [[nodiscard]] bool is_of_cluster() const;
  // How many known nodes may found clusters, including those that do not answer.
  [[nodiscard]] std::size_t whole_list() const;
  // How many nodes the silent addresses stand for.
  [[nodiscard]] std::size_t silent_nodes() const;
  void explain_too_few(std::size_t there, std::size_t needed);
  void prepare(Attempt attempt);
  void take_own_promise(const std::vector<Reply>& replies);
  void take_promises(const std::vector<Reply>& replies);
  void ask_for(Verdict verdict, const std::set<raft::RaftId>& of);
  void take_accepts(const std::vector<Reply>& replies);
  void tell(Verdict verdict);
  [[nodiscard]] std::set<raft::RaftId> parties() const;
  void call_parties(FoundingRequest::Kind kind, Verdict verdict,
                    const std::set<raft::RaftId>& which);
  void end(Ending outcome, std::string why);
  void wait_for_another(std::string why);

  const Self self_;
  const int patience_;
  const std::function<std::string()> make_cluster_id_;

  Phase phase_ = Phase::kViews;
  std::vector<Call> calls_;
  std::set<std::string> asked_;
  std::map<raft::RaftId, FounderView> views_;
  std::map<std::string, raft::RaftId> answered_;  // which node did, by address
  std::map<std::string, std::string> silent_;
  std::optional<Attempt> attempt_;
  Ballot ballot_;
  Verdict verdict_ = Verdict::kDrop;
  std::string objection_;  // why a party made no promise
  Ending outcome_ = Ending::kWaits;
  bool waits_for_another_ = false;
  std::string why_;
};

}  // namespace rqlite::bootstrap
