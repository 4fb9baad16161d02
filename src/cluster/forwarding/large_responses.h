#pragma once

#include <cstddef>
#include <functional>
#include <memory>

#include "common/base/bytes.h"
#include "common/base/mutex.h"
#include "common/net/client.h"
#include "common/net/message.h"

namespace rqlite::forwarding {

// Lets one request be in flight. Released when its last copy is destroyed. Null: none.
using Permit = std::shared_ptr<const void>;

// The large responses that this node passes from another node to its clients.
//
// Each holds a thread and a connection to the other node, because its client may be slow. Only
// `room` responses may run freely. Each further one keeps the permit of its request until it ends.
//
// Thread-safe.
class LargeResponses {
 public:
  // The rest of one response. A thread of its own writes it to the client. write() and end() run on
  // the thread of the call.
  class Stream {
   public:
    using Resume = net::Receiver::Resume;
    // The caller waits for `resume` before it calls write() again.
    void write(Bytes piece, Resume resume) EXCLUDES(mutex_);
    // The call has ended. Unless `whole`, the client notices that the response is incomplete.
    void end(bool whole) EXCLUDES(mutex_);

   private:
    friend class LargeResponses;
    Stream(LargeResponses& all, bool has_room, Permit permit, std::unique_ptr<net::BodyStream> body,
           std::function<void()> give_up);
    void run() EXCLUDES(mutex_);
    void leave();

    LargeResponses& all_;
    const bool has_room_;
    const std::function<void()> give_up_;
    // Used by the stream's thread, if it could be started.
    Permit permit_;
    std::unique_ptr<net::BodyStream> body_;

    Mutex mutex_;
    CondVar changed_;
    Bytes piece_ GUARDED_BY(mutex_);
    Resume resume_ GUARDED_BY(mutex_);
    bool ended_ GUARDED_BY(mutex_) = false;
    bool whole_ GUARDED_BY(mutex_) = false;
  };

  explicit LargeResponses(std::size_t room) : room_(room) {}
  LargeResponses(const LargeResponses&) = delete;
  LargeResponses& operator=(const LargeResponses&) = delete;

  // `give_up` cancels the call that the response comes from, on any thread. `take_permit` hands
  // over the permit of the request.
  std::shared_ptr<Stream> open(std::unique_ptr<net::BodyStream> body, std::function<void()> give_up,
                               const std::function<Permit()>& take_permit) EXCLUDES(mutex_);
  // Blocks until all streams have ended. Call it before destruction, once all calls have ended and
  // the clients' connections are closed.
  void wait() EXCLUDES(mutex_);

 private:
  void leave(bool had_room) EXCLUDES(mutex_);

  Mutex mutex_;
  CondVar none_;
  std::size_t room_ GUARDED_BY(mutex_);  // responses that may still run freely
  std::size_t running_ GUARDED_BY(mutex_) = 0;
};

}  // namespace rqlite::forwarding
