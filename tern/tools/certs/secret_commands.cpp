#include "tern/tools/certs/secret_commands.hpp"

#include <fmt/format.h>

#include <functional>
#include <memory>

#include "tern/driver/security/identity_file.hpp"
#include "tern/observe/text.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/tools/certs/authority_directory.hpp"
#include "tern/tools/json.hpp"

namespace tern::tools {
namespace {

using driver::IdentityFile;

constexpr std::string_view kSecretHelp =
    "Every member gets the same secret with --certs, and issues its own certificate from it.\n"
    "A client or an operator gets one granted file. A NAME that ends in .operator or .backup has\n"
    "that role, and any other is a client's. `tern admin revoke NAME` ends its access.\n\n"
    "Examples:\n"
    "  tern certs secret cluster.pem\n"
    "  tern certs grant cluster.pem web              # writes web.pem\n"
    "  tern certs grant cluster.pem ada.operator\n\n"
    "Exit codes: 0 success, 1 failure, 2 usage error.";

struct SecretOptions {
    std::string file;
    std::string name;
    std::string mode = "require";
    int days = 0;
    bool json = false;
};

struct WrittenIdentity {
    std::string path;
    std::string_view advice;
};

void create_identity(const std::string& path, const std::string& text, platform::Storage& storage) {
    if (storage.exists(path))
        throw Error(
            fmt::format("{} already exists, and was not changed. Move it away first", path));
    write_certs_file(storage, path, text, platform::Visibility::owner_only);
}

void edit_identity(const std::string& path,
                   const std::function<std::string(const IdentityFile&)>& edit) {
    platform::Storage& storage = platform::posix::make_platform().storage;
    write_certs_file(storage, path, edit(IdentityFile::read(path, storage)),
                     platform::Visibility::owner_only);
}

WrittenIdentity grant_identity(const SecretOptions& options) {
    constexpr std::int64_t kDayS = 86'400;
    const auto platform = platform::posix::make_platform();
    require_certificate_name(options.name);
    driver::Validity validity = driver::kNoExpiry;
    if (options.days > 0)
        validity.until_s = platform.clock.epoch_ms() / 1'000 + options.days * kDayS;
    const std::string path = options.name + ".pem";
    create_identity(
        path, IdentityFile::read(options.file, platform.storage).grant(options.name, validity),
        platform.storage);
    return {path, "Its holder passes it with --certs, or in TERN_DRIVER_CERTS."};
}

Command add_secret_command(Command& certs, const std::string& name, const std::string& summary,
                           const std::shared_ptr<SecretOptions>& options,
                           const std::function<WrittenIdentity(const SecretOptions&)>& run) {
    Command command = certs.add_command(name, summary);
    command.add_option("FILE", options->file, "The cluster's secret").required();
    command.add_flag("--json", options->json, "Print one JSON object");
    command.footer(std::string(kSecretHelp));
    command.run_for_code([options, run] {
        const auto [path, advice] = run(*options);
        write_text(stdout, options->json ? to_line({{"file", path}}) + "\n"
                                         : fmt::format("Wrote {}. {}\n", printable(path), advice));
        return kExitSuccess;
    });
    return command;
}

}  // namespace

void set_mode_of_identity(const std::string& path, std::string_view mode) {
    edit_identity(path, [&](const IdentityFile& file) { return file.with_mode(mode); });
}

void add_secret_commands(Command& certs) {
    const auto options = std::make_shared<SecretOptions>();
    add_secret_command(
        certs, "secret", "Create the secret that all members share", options,
        [](const SecretOptions& given) -> WrittenIdentity {
            create_identity(given.file, IdentityFile::make_secret(given.mode),
                            platform::posix::make_platform().storage);
            return {given.file, "Copy it to every member, and pass it with --certs."};
        })
        .add_option("--mode", options->mode,
                    "Only require protects; the others are steps of a roll-out")
        .one_of({"accept", "seal", "require"})
        .show_default();

    Command grant = add_secret_command(
        certs, "grant", "Write NAME.pem for a client, operator or backup", options, grant_identity);
    grant.add_option("NAME", options->name, "The peer's name").required();
    grant.add_option("--days", options->days, "Days until it expires; default: it does not")
        .in_range(1, kMaxCertificateDays);

    add_secret_command(certs, "rotate", "Begin to replace the secret", options,
                       [](const SecretOptions& given) -> WrittenIdentity {
                           edit_identity(given.file, &IdentityFile::rotated);
                           return {given.file,
                                   "Copy it to every member. Then grant all files again, and run "
                                   "`tern certs retire`."};
                       });
    add_secret_command(certs, "retire", "Finish replacing the secret", options,
                       [](const SecretOptions& given) -> WrittenIdentity {
                           edit_identity(given.file, &IdentityFile::retired);
                           return {given.file,
                                   "A member that has this copy refuses the old secret, and the "
                                   "files granted with it."};
                       });
}

}  // namespace tern::tools
