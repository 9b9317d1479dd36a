#pragma once
// Stands for what an authenticator knows about one session, and reports the session's end to it
// however the session is dropped. Thread safety: none.

#include <cstdint>
#include <exception>

#include "tern/archive/authentication.hpp"
#include "tern/cluster/consensus/module_errors.hpp"

namespace tern::cluster {

class AuthenticatorEntry {
  public:
    /// `authenticator` and `errors` outlive the entry.
    AuthenticatorEntry(archive::Authenticator& authenticator, std::int64_t session_id,
                       ModuleErrors& errors) noexcept
        : authenticator_(authenticator), session_id_(session_id), errors_(errors) {}
    ~AuthenticatorEntry() {
        try {
            authenticator_.on_session_end(session_id_);
        } catch (const std::exception& error) {
            errors_.report(error);
        }
    }
    AuthenticatorEntry(const AuthenticatorEntry&) = delete;
    AuthenticatorEntry& operator=(const AuthenticatorEntry&) = delete;

  private:
    archive::Authenticator& authenticator_;
    std::int64_t session_id_;
    ModuleErrors& errors_;
};

}  // namespace tern::cluster
