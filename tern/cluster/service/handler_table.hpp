#pragma once
// A service's handlers. It finds the one that a request names, and checks the request's arguments
// (HND-2). Pure.

#include <map>
#include <string>

#include "tern/cluster/service/handlers.hpp"
#include "tern/cluster/service/json_schema.hpp"

namespace tern::cluster {

inline constexpr std::size_t kMaxHandlers = 256;
inline constexpr std::size_t kMaxArgumentsLength = 1 << 20;
inline constexpr int kMaxArgumentsDepth = 32;

class HandlerTable {
  public:
    /// A command from the service itself may also name an internal handler.
    enum class Use : std::uint8_t { command, own_command, query };

    struct Entry {
        Handler handler;
        JsonSchema schema;
        bool is_query;
        bool is_internal;

        /// Throws Problem unless the text is JSON that matches the schema.
        [[nodiscard]] nlohmann::json read_arguments(std::string_view text) const;
    };

    /// Throws ConfigurationError.
    void add(Handler handler);
    [[nodiscard]] bool is_empty() const noexcept { return entries_.empty(); }

    /// Throws Problem if this service version has no such handler.
    [[nodiscard]] const Entry& find(std::string_view name, Use use, std::int32_t version) const;
    /// The handlers that clients can call in this version, as in HND-3.
    [[nodiscard]] std::string describe(std::int32_t version) const;

  private:
    /// By the first version in which they exist, with the newest first.
    using Versions = std::map<std::int32_t, Entry, std::greater<>>;

    std::map<std::string, Versions, std::less<>> entries_;
};

}  // namespace tern::cluster
