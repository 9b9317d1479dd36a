#include "lab/sim/harness/sealing.hpp"

#include <fmt/format.h>

#include <utility>

#include "tern/base/duration.hpp"
#include "tern/driver/context.hpp"
#include "tern/wire/envelope.hpp"

namespace tern::sim {
namespace {

/// Simulated clocks jump.
constexpr driver::Validity kAlwaysValid{0, 4'000'000'000};
constexpr int kListedNames = 32;

}  // namespace

Sealing::Sealing(Run& run, driver::SecurityMode mode)
    : run_(run),
      openssl_(run.seed()),
      mode_(mode),
      authority_(driver::make_authority(kAlwaysValid, openssl_.library())),
      trusted_(authority_.certificate),
      rekey_interval_ns_(run.prng().between({5, 10}) * kNanosPerSecond) {
    run.prepare_driver = [this](driver::DriverContext& context, virtual_world::Host& host,
                                const PeerIdentity& owner) {
        if (has_certificate(host.index())) context.security = options_for(host, owner);
    };
    run.on_world = [this] {
        run_.note_option(
            fmt::format("sealed, new keys every {} s", rekey_interval_ns_ / kNanosPerSecond));
        run_.world().network().set_editor(
            [this](HostIndex from, HostIndex /*to*/, std::uint16_t port,
                   std::span<std::byte> datagram) { check(from, port, datagram); });
    };
}

void Sealing::set_mode(const virtual_world::Host& host, driver::SecurityMode mode) {
    run_.tell(fmt::format("{} gets mode {}", host.name(), to_string(mode)));
    modes_[host.index()] = mode;
}

void Sealing::set_role(const virtual_world::Host& host, std::string role) {
    roles_[host.index()] = std::move(role);
}

void Sealing::trust_new_authority() {
    next_authority_ = driver::make_authority(kAlwaysValid, openssl_.library());
    trusted_ += next_authority_.certificate;
}

void Sealing::reissue_all() {
    authority_ = next_authority_;
    issued_.clear();
}

void Sealing::drop_old_authority() { trusted_ = authority_.certificate; }

bool Sealing::has_certificate(HostIndex host) const {
    return !roles_.contains(host) || roles_.at(host) != "none";
}

driver::SecurityOptions Sealing::options_for(const virtual_world::Host& host,
                                             const PeerIdentity& owner) {
    const std::string name =
        owner.role == PeerRole::member   ? fmt::format("member-{}", owner.member_id)
        : owner.role == PeerRole::backup ? "backup"
                                         : fmt::format("host-{}", host.index());
    return {
        .read_files = [this, name, index = host.index(),
                       is_plain = !owner.is_checked()] { return files_of(name, index, is_plain); },
        .rekey_interval_ns = rekey_interval_ns_,
        .library = openssl_.library()};
}

driver::CertificateFiles Sealing::files_of(std::string name, HostIndex host, bool is_plain) {
    if (has_renamed_members_ && name.starts_with("member-")) name = "new-" + name;
    if (!issued_.contains(name))
        issued_[name] =
            driver::issue_certificate(authority_, name, kAlwaysValid, openssl_.library());
    std::string peers = fmt::format("version 1\nmode {}\npeer backup backup\n{}",
                                    to_string(modes_.contains(host) ? modes_.at(host) : mode_),
                                    is_plain ? "default any\n" : "");
    for (HostIndex i = 0; i < kListedNames; ++i) {
        // An intruder's own file has no reason to agree with the others.
        const bool has_role = !is_plain && roles_.contains(i) && has_certificate(i);
        if (has_renamed_members_) peers += fmt::format("peer new-member-{0} member:{0}\n", i);
        peers += fmt::format("peer member-{0} {1}\npeer host-{0} {2}\n", i,
                             has_revoked_old_names_ ? "revoked" : fmt::format("member:{}", i),
                             has_role   ? roles_.at(i)
                             : is_plain ? "operator"
                                        : "client");
    }
    return {trusted_, issued_[name].certificate, issued_[name].key, std::move(peers)};
}

void Sealing::check(HostIndex from, std::uint16_t port, std::span<std::byte> datagram) {
    auto envelope = wire::read_envelope(datagram);
    if (!envelope) {
        if (mode_ == driver::SecurityMode::require && modes_.empty() && has_certificate(from))
            run_.violation(fmt::format("host {} sent clear data to port {}", from, port));
        return;
    }
    if (envelope->kind == wire::EnvelopeKind::from_initiator) ++initiator_datagrams_;
    if (envelope->kind != wire::EnvelopeKind::data) return;
    const LastDatagram sent{envelope->counter, std::hash<std::string_view>()(as_text(datagram))};
    const auto [last, is_first] = last_.try_emplace({from, port, envelope->link}, sent);
    // The network may duplicate a datagram.
    if (!is_first && sent.counter <= last->second.counter && sent.hash != last->second.hash)
        run_.violation(fmt::format("host {} used the counter {} twice", from, sent.counter));
    last->second = sent;
    if (forge_one_in_ != 0 && run_.prng().chance(1'000'000 / forge_one_in_)) {
        envelope->counter += std::uint64_t{1} << 40;
        store(datagram.data(), *envelope);
    }
}

}  // namespace tern::sim
