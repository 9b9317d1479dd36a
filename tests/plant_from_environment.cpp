// Part of every test program: TERN_PLANT=NAME plants that fault, to show that a test then fails.

#include <cstdlib>

#include "tern/base/planted_fault.hpp"

#ifdef TERN_PLANTED_FAULTS
namespace tern {
namespace {

[[gnu::constructor]] void plant_from_environment() {
    const char* name = std::getenv("TERN_PLANT");  // NOLINT(concurrency-mt-unsafe): before main
    if (name == nullptr) return;
    planted_fault.store(parse_fault(name).value_or(Fault::none));
    ::unsetenv("TERN_PLANT");  // NOLINT(concurrency-mt-unsafe): `tern` would take it for a setting
}

}  // namespace
}  // namespace tern
#endif
