#include "tern/cluster/service/request_meter.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "tern/base/duration.hpp"
#include "tern/cluster/store/statement_text.hpp"

namespace tern::cluster {

std::string sql_without_data(std::string_view sql) {
    std::string text;
    const char* previous_end = nullptr;
    for (auto token = take_sql_token(sql); !token.empty(); token = take_sql_token(sql)) {
        if (!text.empty() && token.data() != previous_end) text += ' ';
        previous_end = token.data() + token.size();
        // SQLite takes an unknown name in double quotes for a text.
        text += std::string_view("'\"0123456789").contains(token.front()) ? "?" : token;
    }
    return text;
}

std::int64_t RequestMeter::queue_ns(std::int64_t received_epoch_ns) const noexcept {
    const std::int64_t received_ns = end_ns_ - (clock_.epoch_ns() - received_epoch_ns);
    return previous_end_ns_ == 0 ? 0 : std::max<std::int64_t>(previous_end_ns_ - received_ns, 0);
}

std::string RequestMeter::describe_slowest_sql() const {
    if (slowest_ns_ == 0) return {};
    return fmt::format(". Its slowest SQL took {} ms: {}", slowest_ns_ / kNanosPerMilli,
                       sql_without_data(slowest_sql_));
}

SqlResult RequestMeter::execute_with(std::string_view sql,
                                     std::span<const SqlParameter> parameters) {
    constexpr std::size_t kKeptLength = 512;
    const std::int64_t begin_ns = clock_.nano_time();
    const auto note_duration = [&] {
        const std::int64_t duration_ns = clock_.nano_time() - begin_ns;
        if (duration_ns <= slowest_ns_) return;
        slowest_ns_ = duration_ns;
        slowest_sql_ = sql.substr(0, kKeptLength);
    };
    try {
        SqlResult result = store_->execute_with(sql, parameters);
        note_duration();
        return result;
    } catch (const Error&) {  // It may have run into the time limit.
        note_duration();
        throw;
    }
}

}  // namespace tern::cluster
