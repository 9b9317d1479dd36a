// The peers file, an identity file and a channel's `peers` parameter. Revoking a listed name must
// always work.

#include "tern/driver/security/identity_file.hpp"
#include "tern/driver/security/peers_file.hpp"
#include "tests/fuzz/target.hpp"

using namespace tern;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const std::string_view text = as_text(fuzz::input(data, size));
    fuzz::allow_errors([&] { (void)Admission::parse(text); });
    fuzz::allow_errors([&] { (void)driver::IdentityFile(text, "input").files_for("member-0"); });
    std::optional<driver::PeersFile> file;
    fuzz::allow_errors([&] { file = driver::PeersFile::parse(text, "input"); });
    if (!file) return 0;
    (void)file->is_on_clear_network(platform::SocketAddress::ipv4({10, 0, 0, 1}, 1));
    (void)file->is_on_clear_network(platform::SocketAddress::ipv6({}, 1));
    for (const auto& name : file->names()) {
        fuzz::require(Admission::parse("name:" + name).admits(*file->find(name, {})));
        const auto edited =
            driver::with_peers_line(text, "peer " + name, "peer " + name + " revoked");
        fuzz::require(driver::PeersFile::parse(edited, "edited").is_revoked(name));
    }
    return 0;
}
