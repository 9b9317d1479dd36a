#pragma once
// From host names to addresses (DRV-14). Numeric addresses never come here.
//
// Three resolvers: the system's; a table, for tests of what happens when a name moves; and the
// drivers' own (driver_name_resolver.hpp). The latter two ask the system for names unknown to them.
//
// The system may take many seconds, in which the conductor has other things to do: whatever needs a
// name that is not known yet is given up by an exception, and done again later (waiting_work.hpp).
//
// Thread safety: the conductor's thread only.

#include <algorithm>
#include <cstdint>
#include <exception>
#include <expected>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "tern/driver/context.hpp"
#include "tern/memory/counters.hpp"
#include "tern/memory/system_counters.hpp"
#include "tern/platform/network.hpp"
#include "tern/platform/platform.hpp"

namespace tern::driver {

class ErrorRecorder;
class EventLog;

/// The system is still looking the name up. Nothing was done; try again when it is_answered().
class NameNotYetKnown final : public std::exception {};

/// The names that one piece of work has asked the system for. It keeps the answers: done again, the
/// work gets further.
class NameQuestions {
  public:
    struct Question {
        std::string host;
        std::unique_ptr<platform::LookUp> look_up;
        std::int64_t time_ns;   ///< when it was asked
        bool is_timed = false;  ///< how long it took has been told
    };
    /// The question about this host; `look_up()` asks it, unless that has been done.
    template <typename Ask>
    [[nodiscard]] Question& ask(std::string_view host, std::int64_t now_ns, Ask&& look_up) {
        const auto known = std::ranges::find(questions_, host, &Question::host);
        if (known != questions_.end()) return *known;
        return questions_.emplace_back(std::string(host), look_up(), now_ns);
    }
    /// Whether it is worth while to try again.
    [[nodiscard]] bool are_answered() const;

  private:
    std::vector<Question> questions_;
};

/// A host whose address somebody needs.
struct NameRequest {
    std::string_view host;
    std::uint16_t port = 0;
    bool is_re_resolution = false;
    /// An address that does not reply. The answer is the host's next one, if it has another.
    platform::SocketAddress after{};
    /// `after` does reply, and is the answer for as long as the host has it.
    bool keeps_address = false;
};

class NameResolver {
  public:
    using Result = std::expected<platform::SocketAddress, std::string>;

    virtual ~NameResolver() = default;
    /// The text of a failure says why; the caller says what for. Throws NameNotYetKnown.
    [[nodiscard]] Result resolve(const NameRequest& request);
    /// For whom names are resolved from here on. Never null while resolve() is called.
    virtual void ask_for(NameQuestions* work) noexcept = 0;
    /// Once per duty cycle.
    virtual int do_work(std::int64_t /*now_ns*/) { return 0; }

  protected:
    /// Of a name that is no numeric address.
    [[nodiscard]] virtual Result find(const NameRequest& request) = 0;
};

/// What a resolver may use; all outlives it.
struct NameResolverServices {
    const DriverContext& context;
    const platform::Platform& platform;
    memory::CountersManager& counters_manager;
    const memory::SystemCounters& system_counters;
    ErrorRecorder& errors;
    EventLog* event_log = nullptr;  ///< null unless one is written
};

/// How names become addresses, and how long that takes: in the driver's counters (DRV-14.1) and in
/// the event log.
class NameTimes {
  public:
    /// `resolver`: upstream's name for it, a literal.
    NameTimes(const NameResolverServices& services, std::string_view resolver);
    /// A name is resolved, or cannot be. What took no time that the clock knows took 1 ns: the
    /// counter tells that there was one.
    void tell_since(std::int64_t asked_ns, const NameRequest& request,
                    const NameResolver::Result& result) const;
    [[nodiscard]] std::int64_t now_ns() const noexcept { return clock_.nano_time(); }

  private:
    std::string_view resolver_;
    EventLog* event_log_;
    platform::Clock& clock_;
    memory::Counter max_ns_;
    memory::Counter threshold_exceeded_;
    std::int64_t threshold_ns_;
};

/// The system's resolver. To ask it takes a thread and some files at least, and whoever adds
/// thousands of streams names few hosts: an answer serves all who ask within a second.
class SystemNames final : public NameResolver {
  public:
    static constexpr std::int64_t kFreshNs = 1'000'000'000;

    explicit SystemNames(const NameResolverServices& services);
    void ask_for(NameQuestions* work) noexcept override { work_ = work; }

  protected:
    [[nodiscard]] Result find(const NameRequest& request) override;

  private:
    struct Fresh {
        platform::SocketAddress address;
        std::int64_t time_ns;
    };
    [[nodiscard]] std::unique_ptr<platform::LookUp> look_up(std::string_view host);
    void forget_old(std::int64_t now_ns);

    platform::Network& network_;
    NameQuestions* work_ = nullptr;
    NameTimes times_;
    std::map<std::string, Fresh, std::less<>> fresh_;  // by host
};

/// Rows "name,initialHost,reResolutionHost|..." with a counter each, by which others choose: 0 the
/// initial host, 1 the other one, -1 none.
class TableNames final : public NameResolver {
  public:
    static constexpr std::int32_t kCounterType = 2001;

    /// Throws ConfigurationError when the table is no such text.
    TableNames(const NameResolverServices& services, std::unique_ptr<NameResolver> others);
    void ask_for(NameQuestions* work) noexcept override { others_->ask_for(work); }

  protected:
    [[nodiscard]] Result find(const NameRequest& request) override;

  private:
    struct Row {
        std::string name, initial_host, re_resolution_host;
        memory::Counter choice;
    };

    std::vector<Row> rows_;
    std::unique_ptr<NameResolver> others_;
    NameTimes times_;
};

/// The one that the context asks for. Throws Error when it cannot be had.
[[nodiscard]] std::unique_ptr<NameResolver> make_name_resolver(
    const NameResolverServices& services);

struct HostAndPort {
    std::string_view host;
    std::uint16_t port = 0;
};

/// "name:port", "1.2.3.4:port", "[v6]:port", "[v6%scope]:port"; the port is required. The error
/// is upstream's word for what is wrong with it (DRV-6.5).
[[nodiscard]] std::expected<HostAndPort, std::string_view> split_host_and_port(
    std::string_view text);

}  // namespace tern::driver
