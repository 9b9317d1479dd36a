#pragma once
// Decides what a service's SQL may do under the plain rules, and notes what it is about to do
// (STO-2). SQLite asks while it prepares a statement, also one of a virtual table's own.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace tern::cluster {

struct SqlFindings {
    enum class Control : std::uint8_t { none, begin, commit, roll_back };

    /// Takes the arguments of SQLite's authorizer, and returns its verdict.
    int authorize(int action, std::string_view first, const char* second,
                  std::string_view database);

    bool may_write = false;  ///< The caller sets this one.
    std::string refusal{};
    Control control = Control::none;
    bool writes = false;        ///< although SQLite says that it only reads
    bool lists_schema = false;  ///< Its rows may name Tern's own tables.
    bool leaves_state = false;  ///< in the connection
    bool changes_statistics = false;
    bool skips_key_checks = false;
    std::optional<bool> foreign_keys{};     ///< what a pragma asks for
    std::optional<bool> writable_schema{};  ///< likewise
    std::string dropped_table{};

  private:
    int authorize_pragma(std::string_view name, const char* argument);
    int refuse(std::string reason);
};

}  // namespace tern::cluster
