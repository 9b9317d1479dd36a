#pragma once
// A service on the C ABI for tests. It counts its messages, and a test can replace what it does.

#include <gmock/gmock.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "tern/capi/tern.h"

namespace tern::capi {

inline std::string text_of(tern_bytes bytes) { return {bytes.data, bytes.length}; }

inline std::int32_t answer_text(tern_context context, std::int64_t session, std::string_view text) {
    return tern_answer(context, session, text.data(), text.size());
}

/// Matches a status, and a part of the last error.
MATCHER_P2(FailsWith, status, text, "") {
    *result_listener << "with the last error: " << tern_last_error();
    return arg == status && std::string_view(tern_last_error()).contains(text);
}

struct ScriptedService {
    struct Instance {
        ScriptedService& script;
        std::int64_t count = 0;
    };
    static Instance& instance_of(void* instance) { return *static_cast<Instance*>(instance); }

    /// Runs after the count has been answered.
    std::function<std::int32_t(tern_context, std::int64_t session, std::string_view)> on_message =
        [](auto...) { return TERN_OK; };
    std::function<std::int32_t(tern_context, std::int32_t step)> after_save = [](auto...) {
        return TERN_OK;
    };
    std::function<std::int32_t(tern_context)> after_load = [](auto) { return TERN_OK; };
    std::atomic<int> live_instances = 0;

    tern_service table = make_table();

  private:
    tern_service make_table() {
        tern_service made{};
        made.size = sizeof(made);
        made.user = this;
        made.create = [](void* user, void** instance) -> std::int32_t {
            auto& script = *static_cast<ScriptedService*>(user);
            ++script.live_instances;
            *instance = new Instance{script};
            return TERN_OK;
        };
        made.destroy = [](void* instance) {
            --instance_of(instance).script.live_instances;
            delete &instance_of(instance);
        };
        made.on_message = [](void* instance, tern_context context, std::int64_t session,
                             const char* message, std::size_t length) {
            Instance& self = instance_of(instance);
            answer_text(context, session, std::to_string(++self.count));
            return self.script.on_message(context, session, {message, length});
        };
        made.save = [](void* instance, tern_context context, std::int32_t step) {
            const std::string record = std::to_string(instance_of(instance).count);
            tern_write_record(context, record.data(), record.size());
            return instance_of(instance).script.after_save(context, step);
        };
        made.load = [](void* instance, tern_context context, const char* record,
                       std::size_t length) {
            instance_of(instance).count = std::stoll(std::string(record, length));
            return instance_of(instance).script.after_load(context);
        };
        return made;
    }
};

}  // namespace tern::capi
