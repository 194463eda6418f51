#pragma once
// What the transport asks to keep members of different histories apart (../server/history). A
// report is opaque here; a peer of an earlier release sends none.

#include "firmware/etcd/api/messages.h"
#include "platform/base/result.h"

namespace tripod::etcd::peer {

class HistoryCheck {
 public:
  virtual ~HistoryCheck() = default;
  /// For a hello, and for Transport::send_reports().
  virtual Bytes report_for(MemberId peer) = 0;
  /// Fails with `conflict` if the peer has another history.
  virtual Result<> check_report(MemberId peer, BytesView report) = 0;
  /// The hello of a sender that is not in the list of members. False: it has another history, so it
  /// must not be told that it was removed.
  virtual bool check_non_member(MemberId sender, MemberId receiver, BytesView report) = 0;
  /// A dialed peer has answered, or `refused` the hello: whether to ask it `who`, too.
  virtual bool wants_description(MemberId peer, bool refused) = 0;
  /// Its answer. Fails as check_report().
  virtual Result<> check_description(MemberId peer, BytesView description, bool refused) = 0;
  /// An attempt to connect has ended.
  virtual void on_dialed(MemberId peer, const Result<>& result) = 0;
};

}  // namespace tripod::etcd::peer
