#include "services/transactions/record.h"

namespace rqlite::transactions {

void Record::add(const command::RequestReader& reader, const command::Trace& trace) {
  command::RequestBuilder request(statements_, flags());
  command::copy_statement(reader, request);
  request.add_trace(trace);
  size_++;
  only_reads_ = only_reads_ && trace.only_reads;
}

void Record::set_view(std::uint64_t index, bool foreign_keys) {
  moment_.index = index;
  session_.foreign_keys = session_.foreign_keys.value_or(foreign_keys);
}

Bytes Record::to_request(BytesView key) const {
  Bytes encoded;
  {
    command::RequestBuilder request(encoded, flags(), key);
    request.set_session(session_);
    request.set_user(user_.view());
    request.set_moment(moment_);
    if (steps_) request.set_branch_steps(*steps_);
    any([&request](const command::RequestReader& statement) {
      command::copy_statement(statement, request);
      request.add_trace(statement.trace());
      return false;
    });
  }
  return encoded;
}

}  // namespace rqlite::transactions
