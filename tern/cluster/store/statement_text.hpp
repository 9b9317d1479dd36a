#pragma once
// Finds the tokens and the statements of SQL, as SQLite does. It does not need SQLite.

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "tern/base/function_ref.hpp"

namespace tern::cluster {

/// Removes the next token from `rest`, with the space and the comments before it, and returns it.
/// It is empty at the end. A token is a word, a quoted text or name, or one other character.
std::string_view take_sql_token(std::string_view& rest) noexcept;
/// Whether the text begins with these tokens, in either case.
[[nodiscard]] bool sql_starts_with(std::string_view sql, std::string_view tokens) noexcept;
/// Whether the text contains `part`, in either case.
[[nodiscard]] bool sql_contains(std::string_view sql, std::string_view part) noexcept;
/// Returns the name in double quotes.
[[nodiscard]] std::string quote_sql_name(std::string_view name);
/// Runs `action`, and adds the statement's line to its SqlError. `statement` lies in `script`.
void at_line_of(std::string_view script, std::string_view statement, FunctionRef<void()> action);

/// The statements of a script. It does not own their text.
class SqlScript {
  public:
    struct Statement {
        std::string_view text;      ///< from its first token to its last, without the semicolon
        std::string_view comments;  ///< all that lies between it and the previous statement
    };

    explicit SqlScript(std::string_view text) noexcept : rest_(text) {}

    /// It skips empty statements.
    [[nodiscard]] std::optional<Statement> next() noexcept;

  private:
    std::string_view rest_;
};

}  // namespace tern::cluster
