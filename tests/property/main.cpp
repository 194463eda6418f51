// property_sim: runs cases of the property test, each in a process of its own. See README.md.

#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdlib>
#include <print>

#include "platform/base/check.h"
#include "platform/base/text.h"
#include "tests/property/run_case.h"

namespace tripod::property {
namespace {

constexpr std::string_view usage = R"(usage: property_sim [OPTION...] FIRST_SEED [LAST_SEED]
       property_sim [OPTION...] --case 'OBJECT:PATH[~VARIANT] ...'
       property_sim --coverage
  --bytes N     what the inflated fields add to the objects (default 1400000)
  --fields N    how many fields are inflated at once (default 2)
  --print       print each case as a line of JSON instead of running it
  --verbose     print what each stage has used
  --keep-going  run a case to its end when it exceeds a bound
  --data FILE   default tests/property/objects.json
  --coverage    list the fields for which no valid value is found
)";

/// Ends a loop that the meter cannot see, because it neither allocates nor compares.
constexpr rlim_t processor_seconds_max = 120;

struct Arguments {
  CaseOptions options{.bytes_max = 1'400'000};
  std::vector<std::uint64_t> seeds;
  std::string text;
  std::string data = "tests/property/objects.json";
  bool print = false;
  bool verbose = false;
  bool keep_going = false;
  bool coverage = false;
};

std::optional<Arguments> parse_arguments(std::span<char*> words) {
  Arguments parsed;
  const std::map<std::string_view, bool*> flags{{"--print", &parsed.print},
                                                {"--verbose", &parsed.verbose},
                                                {"--keep-going", &parsed.keep_going},
                                                {"--coverage", &parsed.coverage}};
  for (std::size_t i = 0; i < words.size(); ++i) {
    const std::string_view word = words[i];
    if (const auto flag = flags.find(word); flag != flags.end()) {
      *flag->second = true;
    } else if (const auto seed = to_number<std::uint64_t>(word)) {
      parsed.seeds.push_back(*seed);
    } else if (++i == words.size()) {
      return std::nullopt;
    } else if (word == "--case" || word == "--data") {
      (word == "--case" ? parsed.text : parsed.data) = words[i];
    } else {
      const auto number = to_number<std::size_t>(words[i]);
      if (!number || *number == 0 || (word != "--bytes" && word != "--fields")) return std::nullopt;
      (word == "--bytes" ? parsed.options.bytes_max : parsed.options.fields_max) = *number;
    }
  }
  const bool has_seeds = !parsed.seeds.empty();
  if (parsed.seeds.size() > 2 || has_seeds == (parsed.coverage || !parsed.text.empty()))
    return std::nullopt;
  return parsed;
}

void print_case(std::uint64_t seed, const Case& subject) {
  json::Array objects;
  for (const CaseObject& object : subject.objects) {
    objects.push_back(json::Object{{"collection", object.collection},
                                   {"name", object.name},
                                   {"body", object.text},
                                   {"invalidBody", object.invalid_text}});
  }
  std::println(
      "{}", json::serialize(json::Object{
                {"seed", seed}, {"case", subject.description}, {"objects", std::move(objects)}}));
}

void print_outcome(const Case& subject, const Limits& limits, const Outcome& outcome) {
  std::println("  {} bytes, {} values, {} pods on nodes", subject.size.bytes, subject.size.values,
               outcome.pods);
  for (const std::string& refusal : outcome.refusals) std::println("  refused: {}", refusal);
  const auto row = [](std::string_view stage, const Cost& turn, std::int64_t stage_steps) {
    std::println("  {:28} {:11} steps/turn {:10} allocations/turn {:11} bytes {:12} steps", stage,
                 turn.steps, turn.allocations, turn.peak_bytes, stage_steps);
  };
  row("limit", limits.turn, limits.stage_steps);
  for (const auto& [stage, used] : outcome.usages) row(stage, used.turn, used.stage_steps);
}

/// The exit code.
int run(const Generator& generator, const Arguments& arguments, std::uint64_t seed,
        const Case& subject) {
  if (arguments.print) {
    print_case(seed, subject);
    return 0;
  }
  std::println("seed {}: {}", seed, subject.description);
  std::fflush(stdout);
  int code = 0;
  const Limits limits = limits_for(*json::find(generator.data(), "bounds"), subject.size);
  const Outcome outcome = run_case(generator.data(), subject, limits, [&](const std::string& why) {
    std::println("FAILED seed {}: {}: {}", seed, subject.description, why);
    std::fflush(stdout);
    if (!arguments.keep_going) std::abort();  // a debugger stops at the cause
    code = 1;
  });
  if (arguments.verbose) print_outcome(subject, limits, outcome);
  return code;
}

bool passes_in_child(const Generator& generator, const Arguments& arguments, std::uint64_t seed) {
  std::fflush(stdout);
  const pid_t child = fork();
  CHECK(child >= 0);
  if (child == 0) {
    const rlimit no_core{0, 0};
    const rlimit processor{processor_seconds_max, processor_seconds_max + 1};
    setrlimit(RLIMIT_CORE, &no_core);
    setrlimit(RLIMIT_CPU, &processor);
    std::exit(run(generator, arguments, seed, generator.from_seed(seed, arguments.options)));
  }
  int status = 0;
  CHECK(waitpid(child, &status, 0) == child);
  if (WIFSIGNALED(status))
    std::println(stderr, "seed {} ended by signal {}", seed, WTERMSIG(status));
  return status == 0;
}

void print_coverage(const Generator& generator) {
  constexpr std::size_t variants = 6;
  for (const auto& entry : *json::get_object(generator.data(), "objects")) {
    const std::string_view name = entry.key();
    const auto paths = field_paths(generator.data(), generator.type_of(name));
    std::size_t covered = 0;
    for (const std::string& path : paths) {
      const auto attempt = [&](std::size_t variant) {
        return generator.from_text(std::format("{}:{}~{}", name, path, variant), {.bytes_max = 1});
      };
      std::size_t variant = 0;
      while (variant < variants && !attempt(variant)) ++variant;
      if (variant < variants) ++covered;
      if (variant == variants) std::println("  {}", attempt(0).error().message.substr(0, 300));
    }
    std::println("{}: {} of {} fields", name, covered, paths.size());
  }
}

int run_program(std::span<char*> words) {
  const auto arguments = parse_arguments(words);
  const auto refuse = [](std::string_view message) {
    std::println(stderr, "{}", message);
    return 2;
  };
  if (!arguments) return refuse(usage);
  const auto generator = Generator::open(arguments->data);
  if (!generator) return refuse(generator.error().message);
  if (arguments->coverage) {
    print_coverage(*generator);
    return 0;
  }
  if (!arguments->text.empty()) {
    const auto subject = generator->from_text(arguments->text, arguments->options);
    return subject ? run(*generator, *arguments, 0, *subject) : refuse(subject.error().message);
  }
  std::uint64_t failed = 0;
  std::uint64_t count = 0;
  for (auto seed = arguments->seeds.front(); seed <= arguments->seeds.back(); ++seed, ++count) {
    if (passes_in_child(*generator, *arguments, seed)) continue;
    ++failed;
    if (arguments->print) break;  // also when the reader has closed the pipe
  }
  if (!arguments->print) std::println("{} of {} seeds failed", failed, count);
  return failed == 0 ? 0 : 1;
}

}  // namespace
}  // namespace tripod::property

int main(int count, char** words) {
  return tripod::property::run_program(
      std::span(words, static_cast<std::size_t>(count)).subspan(1));
}
