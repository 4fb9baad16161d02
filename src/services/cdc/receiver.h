#pragma once

#include <memory>

#include "common/base/bytes.h"
#include "common/base/status.h"
#include "services/cdc/config.h"

namespace rqlite::cdc {

// Where the changes go.
class Receiver {
 public:
  virtual ~Receiver() = default;
  // Ok if the receiver has accepted `body`; kTooLarge if only its size is wrong. Blocks.
  virtual Status send(const Bytes& body) = 0;
  // Ends a running send() and makes all later ones fail. From any thread.
  virtual void cancel() {}
};

// The receiver that `config` names: an HTTP server, or this process's standard output.
std::unique_ptr<Receiver> make_receiver(const Config& config);

}  // namespace rqlite::cdc
