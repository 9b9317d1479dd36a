#include "tern/driver/name_resolver.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "tern/base/assert.hpp"
#include "tern/driver/driver_name_resolver.hpp"
#include "tern/driver/event_log.hpp"
#include "tern/memory/counter_keys.hpp"

namespace tern::driver {
namespace {

using platform::SocketAddress;

/// The part before the separator; `text` becomes what is behind it.
std::string_view take_until(std::string_view& text, char separator) {
    const std::size_t end = text.find(separator);
    const std::string_view part = text.substr(0, end);
    text = end == std::string_view::npos ? std::string_view{} : text.substr(end + 1);
    return part;
}

/// Somebody else has asked just before.
class AnswerAtHand final : public platform::LookUp {
  public:
    explicit AnswerAtHand(const SocketAddress& address) : answer_(address) {}
    [[nodiscard]] const Answer* answer() noexcept override { return &answer_; }

  private:
    Answer answer_;
};

/// Name servers shuffle their answers, so the order is our own. A socket cannot change its family.
std::optional<SocketAddress> address_after(const SocketAddress& silent,
                                           const std::vector<SocketAddress>& addresses) {
    std::map<std::string, SocketAddress> ordered;
    for (const SocketAddress& each : addresses) {
        if (each.family() == silent.family()) ordered.emplace(each.host(), each);
    }
    if (ordered.empty()) return std::nullopt;
    const auto next = ordered.upper_bound(silent.host());
    return (next == ordered.end() ? ordered.begin() : next)->second;
}

/// Without a port, as upstream's event log has it.
std::string address_text(const SocketAddress& address) {
    const std::string host = address.host();
    return address.family() == SocketAddress::Family::ipv6 ? "[" + host + "]" : host;
}

}  // namespace

std::expected<HostAndPort, std::string_view> split_host_and_port(std::string_view text) {
    const std::size_t colon = text.rfind(':');
    if (colon == std::string_view::npos || colon + 1 == text.size()) {
        return std::unexpected("port invalid");
    }
    HostAndPort result{.host = text.substr(0, colon)};
    const std::string_view port = text.substr(colon + 1);
    std::int64_t number = 0;
    const auto [end, error] = std::from_chars(port.data(), port.data() + port.size(), number);
    if (error == std::errc::invalid_argument || end != port.data() + port.size()) {
        return std::unexpected("port invalid");
    }
    if (error != std::errc{} || number < 0 || number > UINT16_MAX) {
        return std::unexpected("port out of range");
    }
    result.port = static_cast<std::uint16_t>(number);
    if (result.host.starts_with('[')) {
        if (!result.host.ends_with(']')) return std::unexpected("host address invalid");
        result.host = result.host.substr(1, result.host.size() - 2);
    } else if (result.host.find(':') != std::string_view::npos) {
        return std::unexpected("host address invalid");  // IPv6 needs brackets
    }
    if (result.host.empty()) return std::unexpected("no address value");
    return result;
}

NameResolver::Result NameResolver::resolve(const NameRequest& request) {
    const bool is_ipv6 = request.host.find(':') != std::string_view::npos;
    const auto numeric =
        SocketAddress::parse(is_ipv6 ? fmt::format("[{}]:{}", request.host, request.port)
                                     : fmt::format("{}:{}", request.host, request.port));
    if (numeric) return *numeric;
    return find(request);
}

// The system's ----------------------------------------------------------------------------------

bool NameQuestions::are_answered() const {
    return std::ranges::all_of(
        questions_, [](const Question& question) { return question.look_up->answer() != nullptr; });
}

NameTimes::NameTimes(const NameResolverServices& services, std::string_view resolver)
    : resolver_(resolver),
      event_log_(services.event_log),
      clock_(services.platform.clock),
      max_ns_(services.system_counters[memory::SystemCounter::name_resolver_max_time]),
      threshold_exceeded_(
          services.system_counters[memory::SystemCounter::name_resolver_time_threshold_exceeded]),
      threshold_ns_(services.context.name_resolver_threshold_ns) {}

void NameTimes::tell_since(std::int64_t asked_ns, const NameRequest& request,
                           const NameResolver::Result& result) const {
    const std::int64_t taken_ns = std::max<std::int64_t>(now_ns() - asked_ns, 1);
    max_ns_.propose_max(taken_ns);
    if (taken_ns > threshold_ns_) threshold_exceeded_.increment();
    // Upstream's resolvers may make another name of one, which takes no time here: none does.
    tell(event_log_, DriverEvent::name_resolution_lookup, [&] {
        const std::string name = fmt::format("{}:{}", request.host, request.port);
        return fmt::format("resolver={} durationNs=0 name={} isReLookup={} resolvedName={}",
                           resolver_, name, request.is_re_resolution, name);
    });
    tell(event_log_, DriverEvent::name_resolution_resolve, [&] {
        return fmt::format("resolver={} durationNs={} name={} isReResolution={} address={}",
                           resolver_, taken_ns, request.host, request.is_re_resolution,
                           result ? address_text(*result) : "unknown-address");
    });
}

SystemNames::SystemNames(const NameResolverServices& services)
    : network_(services.platform.network), times_(services, "default") {}

NameResolver::Result SystemNames::find(const NameRequest& request) {
    TERN_ASSERT(work_ != nullptr, "ask_for");
    const std::int64_t now_ns = times_.now_ns();
    forget_old(now_ns);
    NameQuestions::Question& question = work_->ask(request.host, now_ns, [&] {
        return request.after.empty() ? look_up(request.host) : network_.look_up(request.host);
    });
    const auto* const answer = question.look_up->answer();
    if (answer == nullptr) throw NameNotYetKnown();
    if (!question.is_timed) {
        times_.tell_since(question.time_ns, request, *answer);
        question.is_timed = true;
        if (*answer) fresh_.try_emplace(std::string(request.host), Fresh{**answer, now_ns});
    }
    if (!*answer) return std::unexpected(answer->error());
    const auto is_current = [&](const SocketAddress& each) {
        return each.with_port(request.port) == request.after;
    };
    if (request.keeps_address && std::ranges::any_of(question.look_up->addresses(), is_current))
        return request.after;
    return address_after(request.after, question.look_up->addresses())
        .value_or(**answer)
        .with_port(request.port);
}

std::unique_ptr<platform::LookUp> SystemNames::look_up(std::string_view host) {
    const auto fresh = fresh_.find(host);
    if (fresh == fresh_.end()) return network_.look_up(host);
    return std::make_unique<AnswerAtHand>(fresh->second.address);
}

void SystemNames::forget_old(std::int64_t now_ns) {
    std::erase_if(fresh_,
                  [&](const auto& each) { return now_ns - each.second.time_ns > kFreshNs; });
}

// Table -----------------------------------------------------------------------------------------

TableNames::TableNames(const NameResolverServices& services, std::unique_ptr<NameResolver> others)
    : others_(std::move(others)), times_(services, "csv") {
    std::string_view table = services.context.name_resolution.csv_table;
    while (!table.empty()) {
        std::string_view row = take_until(table, '|');
        const std::string_view name = take_until(row, ',');
        const std::string_view initial = take_until(row, ',');
        if (name.empty() || initial.empty() || row.empty()) {
            throw ConfigurationError(
                fmt::format("AERON_NAME_RESOLVER_INIT_ARGS={}: expected "
                            "name,initialHost,reResolutionHost|...",
                            services.context.name_resolution.csv_table));
        }
        memory::CounterKey key;
        key.put_i32(static_cast<std::int32_t>(name.size()));
        key.put_text(name);
        const std::string label =
            fmt::format("NameEntry{{name='{}', initialResolutionHost='{}', reResolutionHost='{}'}}",
                        name, initial, row);
        rows_.push_back({.name = std::string(name),
                         .initial_host = std::string(initial),
                         .re_resolution_host = std::string(row),
                         .choice = services.counters_manager.allocate(
                             {.type_id = kCounterType, .key = key.bytes(), .label = label})});
    }
}

NameResolver::Result TableNames::find(const NameRequest& request) {
    for (const Row& row : rows_) {
        if (row.name != request.host) continue;
        const std::int64_t asked_ns = times_.now_ns();
        const std::int64_t choice = row.choice.get();
        Result result = std::unexpected("(forced)");
        if (choice != -1) {
            result = others_->resolve({choice == 0 ? row.initial_host : row.re_resolution_host,
                                       request.port, request.is_re_resolution});
        }
        times_.tell_since(asked_ns, request, result);
        return result;
    }
    return others_->resolve(request);
}

std::unique_ptr<NameResolver> make_name_resolver(const NameResolverServices& services) {
    std::unique_ptr<NameResolver> names = std::make_unique<SystemNames>(services);
    if (services.context.name_resolution.uses_table()) {
        names = std::make_unique<TableNames>(services, std::move(names));
    } else if (services.context.name_resolution.uses_drivers()) {
        names = std::make_unique<DriverNames>(services, std::move(names));
    }
    return names;
}

}  // namespace tern::driver
