#include "services/cdc/changes_of_members.h"

#include <utility>

#include "cluster/peer/fetch_all.h"

namespace rqlite::cdc {
namespace {

using namespace std::chrono_literals;

constexpr auto kMemberTimeout = 5s;
// Changes of one entry may be large.
constexpr std::size_t kMissedBytesMax = 1 << 30;

void send_missed(Service* service, net::Request request, std::shared_ptr<net::Reply> reply) {
  const auto after = peer::number_of(request, "after");
  if (!after) return reply->send(peer::bad_request("there is no such index"));
  if (service == nullptr) {
    // As of a member that has captured nothing.
    return reply->send(peer::content(encode(MissedChanges{})));
  }
  const Position sent{raft::Index(*after),
                      raft::Index(peer::number_of(request, "part").value_or(0)),
                      peer::number_of(request, "rows").value_or(0)};
  service->ask(sent, [reply](const Result<MissedChanges>& missed) {
    reply->send(missed.ok() ? peer::content(encode(*missed)) : peer::failure(missed.error()));
  });
}

void note_delivered(Service* service, const std::function<void()>& on_uncaptured,
                    net::Request request, std::shared_ptr<net::Reply> reply) {
  const auto index = peer::number_of(request, "index");
  if (!index) return reply->send(peer::bad_request("there is no such index"));
  const auto settled = peer::number_of(request, "settled");
  if (service != nullptr) {
    service->note({raft::Index(*index), raft::Index(settled.value_or(0))});
  } else {
    on_uncaptured();
  }
  reply->send(net::Response::bare(200));
}

}  // namespace

void add_routes(peer::Routes& routes, Service* service, std::function<void()> on_uncaptured) {
  routes.add("GET", kChangesPath, std::bind_front(send_missed, service));
  routes.add("POST", kDeliveredPath,
             std::bind_front(note_delivered, service, std::move(on_uncaptured)));
}

std::vector<net::Call> ChangesOfMembers::calls(To to, const std::string& method,
                                               const std::string& target) {
  std::vector<net::Call> calls;
  const replica::Membership members = membership_();
  for (const auto& [id, entry] : members.entries()) {
    if (id == self_ || !(to == To::kAll || entry.votes || entry.member.is_demoted)) continue;
    calls.push_back({.address = entry.member.raft_address,
                     .method = method,
                     .target = target,
                     .headers = make_headers_(),
                     .timeout = kMemberTimeout});
  }
  return calls;
}

void ChangesOfMembers::announce(const Progress& progress) {
  const std::string target = std::string(kDeliveredPath) +
                             "?index=" + progress.delivered.to_string() +
                             "&settled=" + progress.settled.to_string();
  for (net::Call& call : calls(To::kAll, "POST", target)) {
    // The next announcement replaces one that is lost.
    (void)client_.fetch(std::move(call), 0, [](const net::CallResult&) {});
  }
}

OtherMembers::Answers ChangesOfMembers::ask(const Position& sent) {
  const std::string target = std::string(kChangesPath) + "?after=" + sent.index.to_string() +
                             "&part=" + sent.part.to_string() +
                             "&rows=" + std::to_string(sent.rows);
  Answers answers;
  for (const net::CallResult& result :
       peer::fetch_all(client_, calls(To::kVotersAndDemoted, "GET", target), kMissedBytesMax,
                       kMemberTimeout, [this] { return stopping_.load(); })) {
    std::optional<MissedChanges> missed;
    if (result.response.ok() && result.response->status == 200) {
      missed = decode_missed_changes(result.response->body);
    }
    if (missed) {
      answers.changes.push_back(std::move(*missed));
    } else {
      answers.all = false;
    }
  }
  return answers;
}

}  // namespace rqlite::cdc
