#pragma once
// The one parse of a request line. Authorization, audit and flow control read `info`; the router
// (resources/router.h) and the proxies also read the shape of the path. Nothing else splits a
// request's path, so what is served is what was authorized. Pure.
//
//   /api/VERSION | /apis/GROUP/VERSION
//     [/watch | /proxy] [/namespaces/NAMESPACE] /RESOURCE [/NAME [/SUBRESOURCE [REST]]]
//
// As in kube-apiserver, the path is decoded before it is split, and slashes at its end are ignored.

#include <string>
#include <string_view>

#include "firmware/apiserver/request/request_info.h"

namespace tripod::apiserver {

struct ParsedRequest {
  /// `path` and `query` as they came, still percent-encoded. Fails on broken escapes.
  static Result<ParsedRequest> parse(std::string_view method, std::string_view path,
                                     std::string_view query);

  RequestInfo info;
  std::string method;

  // The rest is set for resource requests only.

  /// The verb comes from a legacy prefix, /watch/ or /proxy/, and not from the method.
  bool verb_in_path = false;
  /// The resource follows /namespaces/NAMESPACE/. False for /namespaces/NAME itself, which is
  /// authorized in the namespace of that name, too.
  bool below_namespace = false;
  /// False if there is no name, or if it comes from a field selector.
  bool name_in_path = false;
  /// There is a doubled slash before the end of the subresource, other than an empty namespace.
  bool has_empty_segment = false;
  /// There are segments after the subresource.
  bool has_extra_segments = false;
  /// What follows the subresource, still percent-encoded: "", "/" or "/a%2Fb/".
  std::string rest;
  /// The path before `rest`, still percent-encoded.
  std::string prefix;
};

}  // namespace tripod::apiserver
