#include "tern/tools/error_text.hpp"

#include <fmt/format.h>

#include "tern/base/append_format.hpp"
#include "tern/memory/distinct_error_log.hpp"
#include "tern/observe/text.hpp"

namespace tern::tools {

using nlohmann::ordered_json;

std::string errors_text(ConstBytes error_log) {
    std::string text;
    memory::for_each_error(error_log, INT64_MIN, [&](const memory::ErrorObservation& error) {
        append_format(text, "\n{} observations from {} to {} for:\n{}\n", error.count,
                      format_date(error.first_epoch_ms), format_date(error.last_epoch_ms),
                      printable_lines(error.text));
    });
    return text;
}

ordered_json errors_json(ConstBytes error_log) {
    auto errors = ordered_json::array();
    memory::for_each_error(error_log, INT64_MIN, [&](const memory::ErrorObservation& error) {
        errors.push_back({{"count", error.count},
                          {"first_timestamp_ms", error.first_epoch_ms},
                          {"last_timestamp_ms", error.last_epoch_ms},
                          {"text", std::string(error.text)}});
    });
    return errors;
}

std::string error_log_text(ConstBytes error_log) {
    const auto text = errors_text(error_log);
    if (text.empty()) return "\nO distinct errors observed";
    return text + fmt::format("\n{} distinct errors observed.", errors_json(error_log).size());
}

}  // namespace tern::tools
