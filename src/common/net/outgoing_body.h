#pragma once

#include <cstdint>

#include "common/base/bytes.h"

namespace rqlite::net {

// A response body that is still being produced, as its connection sees it.
class OutgoingBody {
 public:
  virtual ~OutgoingBody() = default;

  enum class End : std::uint8_t { kNotYet, kFinished, kAbandoned };
  // What to send next. No bytes and kNotYet: the body wakes the connection when it has more.
  struct Taken {
    Bytes bytes;
    End end;
  };
  virtual Taken take() = 0;
  // Tells the producer that nothing more will be sent.
  virtual void close() = 0;
};

}  // namespace rqlite::net
