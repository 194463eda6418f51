#include "tools/load/target.h"

#include "platform/base/text.h"
#include "platform/tls/stream.h"

namespace tripod::load {
namespace {

constexpr std::size_t pem_bytes_max = 256 * 1024;

Result<> set_endpoints(Target& target, const Flag& flag) {
  std::string_view text = flag.value;
  while (true) {
    const std::size_t comma = text.find(',');
    auto address = os::parse_address(text.substr(0, comma));
    if (!address) return wrap(flag.name, address.error());
    target.endpoints.push_back(std::move(*address));
    if (comma == std::string_view::npos) return {};
    text.remove_prefix(comma + 1);
  }
}

}  // namespace

Result<std::vector<Flag>> split_flags(std::span<const std::string> arguments,
                                      std::span<const std::string_view> switches) {
  std::vector<Flag> flags;
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    const std::string& text = arguments[i];
    const std::size_t equals = text.find('=');
    if (std::ranges::contains(switches, std::string_view(text))) {
      flags.push_back({text, ""});
    } else if (equals != std::string::npos) {
      flags.push_back({text.substr(0, equals), text.substr(equals + 1)});
    } else if (i + 1 < arguments.size()) {
      flags.push_back({text, arguments[++i]});
    } else {
      return fail(ErrorCode::invalid, std::format("{} needs a value", text));
    }
  }
  return flags;
}

Result<> set_target(Target& target, const Flag& flag) {
  if (flag.name == "--endpoints") return set_endpoints(target, flag);
  if (flag.name == "--cacert") {
    target.authority_file = flag.value;
  } else if (flag.name == "--cert") {
    target.certificate_file = flag.value;
  } else if (flag.name == "--key") {
    target.key_file = flag.value;
  } else {
    return fail(ErrorCode::invalid, std::format("unknown flag {}; see --help", flag.name));
  }
  return {};
}

Result<> check_target(const Target& target) {
  if (target.endpoints.empty()) return fail(ErrorCode::invalid, "--endpoints is required");
  const int files = static_cast<int>(!target.authority_file.empty()) +
                    static_cast<int>(!target.certificate_file.empty()) +
                    static_cast<int>(!target.key_file.empty());
  if (files != 0 && files != 3) {
    return fail(ErrorCode::invalid, "--cacert, --cert and --key come together");
  }
  return {};
}

Result<> set_number(int& into, const Flag& flag, int min, int max) {
  const auto value = to_number<int>(flag.value);
  if (!value || *value < min || *value > max) {
    return fail(ErrorCode::invalid,
                std::format("{} {}: expected {} to {}", flag.name, flag.value, min, max));
  }
  into = *value;
  return {};
}

Result<TlsConnect> make_tls(os::World world, const Target& target) {
  if (target.authority_file.empty()) return TlsConnect();
  std::vector<Bytes> pem;
  for (const auto& path : {target.authority_file, target.certificate_file, target.key_file}) {
    auto text = world.storage.read_file(path, pem_bytes_max);
    if (!text) return wrap(path, text.error());
    pem.push_back(std::move(*text));
  }
  auto context = TRY(tls::Context::open(
      tls::Context::Side::client,
      {.certificate_pem = pem[1], .key_pem = pem[2], .authority_pem = pem[0], .alpn = {"h2"}},
      world.entropy));
  return [world, context](std::unique_ptr<os::Stream> stream, std::string host) {
    return tls::connect(world, context, std::move(stream), std::move(host));
  };
}

}  // namespace tripod::load
