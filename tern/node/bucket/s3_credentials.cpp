#include "tern/node/bucket/s3_credentials.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <ranges>

#include "tern/base/byte_order_mark.hpp"
#include "tern/base/duration.hpp"
#include "tern/platform/posix/process.hpp"
#include "tern/platform/property_text.hpp"

namespace tern::node::bucket {
namespace {

std::string without_blanks(std::string_view text) {
    constexpr std::string_view kBlanks = " \t\r\n";
    text.remove_prefix(std::min(text.find_first_not_of(kBlanks), text.size()));
    return std::string(text.substr(0, text.find_last_not_of(kBlanks) + 1));
}

S3Credentials run_credential_process(const std::string& command) {
    constexpr std::int64_t kTimeoutNs = 30 * kNanosPerSecond;
    platform::posix::ProcessOptions options;
    options.arguments = {"/bin/sh", "-c", "exec 2>/dev/null\n" + command};
    options.output = platform::posix::Output::pipe;
    platform::posix::Process process(options);
    const auto output = nlohmann::json::parse(process.read_all(kTimeoutNs), nullptr, false);
    const auto field = [&](const char* name) {
        return output.contains(name) && output[name].is_string() ? output[name].get<std::string>()
                                                                 : "";
    };
    if (process.wait(kNanosPerSecond) != 0 || field("AccessKeyId").empty())
        throw Error(
            "the profile's credential_process has printed no credentials. Run it by hand to see "
            "why");
    return {field("AccessKeyId"), field("SecretAccessKey"), field("SessionToken")};
}

}  // namespace

std::map<std::string, std::string> read_profile(std::string_view text, std::string_view name) {
    std::map<std::string, std::string> values;
    bool is_wanted = false;
    for (const auto part : std::views::split(without_byte_order_mark(text), '\n')) {
        const std::string line = without_blanks({part.begin(), part.end()});
        if (line.starts_with('[')) {
            std::string section = without_blanks(line.substr(1, line.find(']') - 1));
            if (section.starts_with("profile ")) section = without_blanks(section.substr(8));
            is_wanted = section == name;
        } else if (const auto sign = line.find('='); is_wanted && sign != std::string::npos) {
            values[without_blanks(line.substr(0, sign))] = without_blanks(line.substr(sign + 1));
        }
    }
    return values;
}

S3Credentials find_credentials(const platform::Platform& platform) {
    const auto variable = [&](std::string_view name, const std::string& otherwise = {}) {
        const std::string value = without_blanks(platform.system.environment(name).value_or(""));
        return value.empty() ? otherwise : value;
    };
    S3Credentials found{variable("AWS_ACCESS_KEY_ID"), variable("AWS_SECRET_ACCESS_KEY"),
                        variable("AWS_SESSION_TOKEN")};
    const std::string profile = variable("AWS_PROFILE", "default");
    const std::string file =
        variable("AWS_SHARED_CREDENTIALS_FILE", variable("HOME") + "/.aws/credentials");
    for (const std::string& path :
         {file, variable("AWS_CONFIG_FILE", variable("HOME") + "/.aws/config")}) {
        if (!found.key_id.empty() || !platform.storage.exists(path)) continue;
        const std::string text = platform::read_property_text(path, platform.storage);
        if (text.contains('\0'))
            throw Error(path + " is not UTF-8 text. Save it again in that encoding");
        auto values = read_profile(text, profile);
        found = values.contains("credential_process") && !values.contains("aws_access_key_id")
                    ? run_credential_process(values["credential_process"])
                    : S3Credentials{values["aws_access_key_id"], values["aws_secret_access_key"],
                                    values["aws_session_token"]};
    }
    if (found.key_id.empty() || found.secret.empty()) {
        throw Error(
            fmt::format("there are no credentials for the bucket. Set AWS_ACCESS_KEY_ID and "
                        "AWS_SECRET_ACCESS_KEY, or add the profile [{}] to {}",
                        profile, file));
    }
    if (std::ranges::any_of(found.key_id + found.token,
                            [](char each) { return each <= ' ' || each == '"'; }))
        throw Error(
            "the bucket's access key or session token contains a blank, a quote or a control "
            "character");
    return found;
}

}  // namespace tern::node::bucket
