// tern certs: creates a certificate authority, and issues, revokes and checks certificates.

#include <fmt/format.h>

#include <functional>
#include <memory>

#include "tern/driver/security/tls.hpp"
#include "tern/observe/text.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/tools/certs/authority_directory.hpp"
#include "tern/tools/certs/secret_commands.hpp"
#include "tern/tools/command.hpp"
#include "tern/tools/json.hpp"

namespace tern::tools {
namespace {

constexpr std::string_view kCertsHelp =
    "For most clusters, `secret` and `grant` are enough. The other way is an offline authority:\n"
    "DIR holds its key, the peers file, and a directory for each peer. Keep DIR off the\n"
    "cluster's machines. Copy DIR/NAME to the machine that it is for, and name the copy with\n"
    "--certs. Running drivers read a changed copy within a second.\n\n"
    "Examples:\n"
    "  tern certs secret cluster.pem\n"
    "  tern certs grant cluster.pem web\n"
    "  tern certs init certs\n"
    "  tern certs issue certs alpha member:0\n"
    "  tern certs issue certs reports client --archive read\n"
    "  tern certs revoke certs reports\n\n"
    "Exit codes: 0 success, 1 failure, 2 usage error.";

struct CertsOptions {
    std::string directory;
    std::string name;
    std::string role;
    std::string rights;
    std::vector<std::string> hosts;
    std::string mode = "require";
    int days = 365;
    bool json = false;
};

/// Returns a sentence that says what it has changed.
using AuthorityChange = std::function<std::string(AuthorityDirectory&, const CertsOptions&)>;

void change_authority(const CertsOptions& options, const AuthorityChange& change) {
    const auto platform = platform::posix::make_platform();
    AuthorityDirectory authority(options.directory, platform);
    std::string text = printable(change(authority, options));
    const auto names = driver::is_identity_file(options.directory, platform.storage)
                           ? std::vector<std::string>()
                           : authority.sync();
    if (options.json) {
        text = to_line({{"directory", options.directory}, {"peers", names}});
    } else if (!names.empty()) {
        text += fmt::format("\nCopy the directories in {} to their machines to apply this.",
                            printable(options.directory));
    }
    write_text(stdout, text + "\n");
}

int check_certificate_directory(const CertsOptions& options) {
    const auto platform = platform::posix::make_platform();
    const auto files = driver::read_certificate_files(options.directory, platform.storage);
    const driver::TlsContext tls(files, options.directory, nullptr);
    const auto peers = driver::PeersFile::parse(
        files.peers, platform::join_path(options.directory, driver::kPeersFileName));
    const auto problem = tls.problem(peers, platform.clock.epoch_ms() / 1'000);
    const PeerIdentity own = peers.find(tls.name(), {}).value_or(PeerIdentity{.name = tls.name()});
    if (options.json) {
        write_text(stdout, to_line({{"name", own.name},
                                    {"role", own.role_text()},
                                    {"mode", to_string(peers.mode())},
                                    {"expires_s", tls.expiry_s()},
                                    {"valid", problem.empty()},
                                    {"problem", problem}}) +
                               "\n");
    } else if (problem.empty()) {
        write_text(stdout,
                   fmt::format("{} is valid until {}. The mode is {}.\n", own.describe(),
                               format_date(tls.expiry_s() * 1'000), to_string(peers.mode())));
    } else {
        complain("{}", problem);
    }
    return problem.empty() ? kExitSuccess : kExitFailure;
}

struct CertsCommand {
    CertsCommand(Command& certs, const std::string& name, const std::string& summary,
                 const AuthorityChange& change)
        : command(certs.add_command(name, summary)) {
        command
            .add_option("DIR", options->directory,
                        change ? "The authority's directory" : "A peer's certificate directory")
            .required();
        command.add_flag("--json", options->json, "Print one JSON object");
        command.footer(std::string(kCertsHelp));
        command.run_for_code([options = options, change] {
            if (!change) return check_certificate_directory(*options);
            change_authority(*options, change);
            return kExitSuccess;
        });
    }
    void add_name() { command.add_option("NAME", options->name, "The peer's name").required(); }
    void add_days(int fallback) {
        options->days = fallback;
        command.add_option("--days", options->days, "Days until the certificate expires")
            .in_range(1, kMaxCertificateDays)
            .show_default();
    }
    Option add_mode(const std::string& name) {
        return command
            .add_option(name, options->mode,
                        "Only require protects; the others are steps of a roll-out")
            .one_of({"accept", "seal", "require"});
    }

    std::shared_ptr<CertsOptions> options = std::make_shared<CertsOptions>();
    Command command;
};

}  // namespace

void add_certs_command(Command& tern) {
    Command certs = tern.add_command("certs", "Create and manage the certificates of drivers");
    certs.require_command();
    certs.footer(std::string(kCertsHelp));
    add_secret_commands(certs);

    CertsCommand init(certs, "init", "Create a certificate authority",
                      [](AuthorityDirectory& authority, const CertsOptions& options) {
                          authority.create(options.mode, options.days);
                          return fmt::format("Created an authority in {}.", options.directory);
                      });
    init.add_mode("--mode").show_default();
    init.add_days(3'650);

    CertsCommand issue(certs, "issue", "Issue or renew a certificate",
                       [](AuthorityDirectory& authority, const CertsOptions& options) {
                           return fmt::format(
                               "Issued {}.",
                               authority.issue(options.name, options.role, options.rights,
                                               options.days, options.hosts));
                       });
    issue.add_name();
    issue.command.add_option("ROLE", issue.options->role,
                             "member:ID, backup, operator or client; omit it to renew");
    issue.command
        .add_option("--archive", issue.options->rights,
                    "A client's rights in archives: read, record, replicate; default: none")
        .value_name("RIGHTS")
        .may_be_empty();
    issue.command
        .add_option(
            "--host", issue.options->hosts,
            "A host name or IP address for HTTPS, besides NAME and localhost; may be repeated")
        .value_name("HOST")
        .one_at_a_time();
    issue.add_days(365);

    CertsCommand(certs, "revoke", "Revoke every certificate with a name",
                 [](AuthorityDirectory& authority, const CertsOptions& options) {
                     authority.revoke(options.name);
                     return fmt::format("Marked {} as revoked.", options.name);
                 })
        .add_name();
    CertsCommand(certs, "mode", "Set the mode in the peers file, a secret or a granted file",
                 [](AuthorityDirectory& authority, const CertsOptions& options) {
                     if (driver::is_identity_file(options.directory,
                                                  platform::posix::make_platform().storage)) {
                         set_mode_of_identity(options.directory, options.mode);
                     } else {
                         authority.set_mode(options.mode);
                     }
                     return fmt::format("Set the mode to {}.", options.mode);
                 })
        .add_mode("MODE")
        .required();
    const CertsCommand sync(certs, "sync",
                            "Copy an edited ca.pem or peers file to all peers' directories",
                            [](AuthorityDirectory& authority, const CertsOptions& /*options*/) {
                                authority.sync();  // It refuses a file, which has no peers.
                                return std::string("Every peer's directory has the current files.");
                            });
    const CertsCommand check(certs, "check", "Check a peer's certificate directory or file", {});
}

}  // namespace tern::tools
