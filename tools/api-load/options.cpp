#include "tools/api-load/options.h"

namespace tripod::load {
namespace {

constexpr std::array operations{
    Operation{.name = "create",
              .method = "POST",
              .on_one = false,
              .content_type = "application/json",
              .status = 201},
    Operation{.name = "get", .method = "GET"},
    Operation{.name = "patch",
              .method = "PATCH",
              .subresource = "/status",
              .content_type = "application/merge-patch+json"},
    Operation{.name = "select",
              .method = "GET",
              .on_one = false,
              .query = "labelSelector=tenth%3D0&resourceVersion=0"},
    Operation{.name = "list", .method = "GET", .on_one = false, .query = "resourceVersion=0"},
    Operation{.name = "delete", .method = "DELETE", .query = "gracePeriodSeconds=0"},
};
constexpr std::array switches = {std::string_view("--help"), std::string_view("-h")};

struct NumberFlag {
  std::string_view name;
  int Options::* field;
  int min;
  int max;
};
constexpr std::array number_flags{
    NumberFlag{"--clients", &Options::clients, 1, 1000},
    NumberFlag{"--pods", &Options::pods, 1, 1'000'000},
    NumberFlag{"--object-bytes", &Options::object_bytes, 0, 1'000'000},
    NumberFlag{"--window-bytes", &Options::window_bytes, 65'536, 64 << 20},
    NumberFlag{"--watchers", &Options::watchers, 0, 100'000},
    NumberFlag{"--narrow-watchers", &Options::narrow_watchers, 0, 100'000},
    NumberFlag{"--operations", &Options::operations, 0, 10'000'000},
    NumberFlag{"--rate", &Options::rate, 0, 1'000'000},
    NumberFlag{"--seconds", &Options::seconds, 1, 3600},
};

Result<> set(Options& options, const Flag& flag) {
  if (flag.name == "--shape") {
    if (flag.value != "plain" && flag.value != "chart") {
      return fail(ErrorCode::invalid,
                  std::format("--shape \"{}\": expected plain or chart", flag.value));
    }
    options.shape = flag.value == "plain" ? Shape::plain : Shape::chart;
    return {};
  }
  const auto* found = std::ranges::find(number_flags, flag.name, &NumberFlag::name);
  if (found == number_flags.end()) return set_target(options, flag);
  return set_number(options.*(found->field), flag, found->min, found->max);
}

}  // namespace

const Operation* find_operation(std::string_view name) {
  const auto* found = std::ranges::find(operations, name, &Operation::name);
  return found == operations.end() ? nullptr : found;
}

std::string_view usage() {
  return "usage: api-load create|get|patch|select|list|delete --endpoints HOST:PORT,...\n"
         "                --cacert FILE --cert FILE --key FILE [--clients 20] [--pods 2000]\n"
         "                [--object-bytes 4096] [--watchers 0] [--narrow-watchers 0]\n"
         "                [--shape plain|chart] [--window-bytes 4194304]\n"
         "                [--operations N | --seconds 5] [--rate PER_SECOND]\n";
}

Result<Options> parse_options(const std::vector<std::string>& arguments) {
  Options options;
  if (arguments.empty() || std::ranges::contains(switches, std::string_view(arguments[0]))) {
    options.help = true;
    return options;
  }
  options.operation = find_operation(arguments[0]);
  if (options.operation == nullptr) {
    return fail(ErrorCode::invalid,
                std::format("load \"{}\": expected create, get, patch, select, list or delete",
                            arguments[0]));
  }
  for (const Flag& flag : TRY(split_flags(std::span(arguments).subspan(1), switches))) {
    options.help = options.help || std::ranges::contains(switches, std::string_view(flag.name));
    if (options.help) return options;
    TRY(set(options, flag));
  }
  TRY(check_target(options));
  return options;
}

}  // namespace tripod::load
