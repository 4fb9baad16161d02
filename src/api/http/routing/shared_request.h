#pragma once

#include <memory>
#include <utility>

#include "common/net/message.h"

namespace rqlite::http {

// Lets a request outlive its handler: its headers stay valid for as long as the result exists.
inline std::shared_ptr<net::Request> share(net::Request request) {
  struct Owner {
    std::shared_ptr<const net::Headers> headers;
    net::Request request;
  };
  const auto owner = std::make_shared<Owner>(Owner{request.headers->keep(), std::move(request)});
  owner->request.headers = owner->headers.get();
  return {owner, &owner->request};
}

}  // namespace rqlite::http
