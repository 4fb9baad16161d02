#include "api/auth/gate.h"

#include <utility>

namespace rqlite::auth {

Gate::Gate(std::shared_ptr<const Credentials> credentials,
           std::shared_ptr<const TokenVerifier> tokens, const Clock& clock)
    : has_file_(credentials != nullptr || tokens != nullptr),
      clock_(clock),
      credentials_(std::move(credentials)),
      tokens_(std::move(tokens)) {
  if (!credentials_) {
    const UserEntry everybody{.user = "*", .password = {}, .permissions = {}};
    credentials_ = std::make_shared<const Credentials>(std::vector{everybody});
  }
  if (has_file_) hasher_ = std::make_unique<Worker>("http-hasher");
}

Gate::~Gate() { close(); }

void Gate::replace(std::shared_ptr<const Credentials> credentials) {
  const MutexLock lock(mutex_);
  if (credentials && credentials_) credentials->inherit_verified(*credentials_);
  credentials_.swap(credentials);
}

void Gate::replace(std::shared_ptr<const TokenVerifier> tokens) {
  const MutexLock lock(mutex_);
  tokens_.swap(tokens);
}

Decision Gate::check(const std::string& client, const std::optional<Login>& login, Needs needs,
                     Need need) {
  if (!has_file_ || needs.empty()) return {Decision::Verdict::kAllowed};
  std::shared_ptr<const Credentials> credentials;
  std::shared_ptr<const TokenVerifier> tokens;
  {
    const MutexLock lock(mutex_);
    credentials = credentials_;
    if (login && !login->token.empty()) tokens = tokens_;
  }
  Decision decision;
  std::string user = login ? login->user : "";
  if (tokens && login) {
    const TokenOutcome token = tokens->verify(login->token, clock_.wall_now());
    if (token.claims) user = token.claims->subject.value_or("");
    decision = token.claims ? credentials->check_token(*token.claims, needs)
                            : Decision{.why = token.refusal};
  } else {
    decision = credentials->check(login, needs);
  }
  if (decision.verdict != Decision::Verdict::kDenied || !login) return decision;
  if (!tokens && !login->token.empty()) decision.why = "this node has no key for tokens";
  if (need == Need::kRequired) refused_.add(user, client, decision.why);
  return decision;
}

HashQueue::Placement Gate::verify(const std::string& client, const Login& login, Needs needs,
                                  std::function<void(Decision)> then, Need need) {
  auto check = [this, client, login, needs, need, then = std::move(then)] {
    std::shared_ptr<const Credentials> credentials;
    {
      const MutexLock lock(mutex_);
      credentials = credentials_;
    }
    Decision decision = credentials->verify(login, needs);
    if (!decision.is_allowed() && need == Need::kRequired) refused_.add(login.user, client);
    then(std::move(decision));
  };
  const MutexLock lock(mutex_);
  if (!hasher_) return HashQueue::Placement::kFull;
  const auto placement = waiting_.push({client, login.user, login.password}, std::move(check));
  if (placement == HashQueue::Placement::kNew) hasher_->post([this] { hash_next(); });
  return placement;
}

void Gate::hash_next() {
  std::vector<std::function<void()>> checks;
  {
    const MutexLock lock(mutex_);
    if (hasher_) checks = waiting_.next();
  }
  // The first one hashes, and the others find the result.
  for (const std::function<void()>& check : checks) check();
}

void Gate::close() {
  std::unique_ptr<Worker> hasher;
  HashQueue dropped;
  {
    const MutexLock lock(mutex_);
    hasher.swap(hasher_);
    std::swap(dropped, waiting_);
  }
  // The destructor of `hasher` runs the waiting jobs, which find the gate closed.
}

}  // namespace rqlite::auth
