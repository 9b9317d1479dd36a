#include "apps/lab_commands.hpp"
#include "tern/base/release.hpp"
#include "tern/commit.hpp"
#include "tern/tools/main.hpp"

int main(int argc, char** argv) {
    return tern::tools::main(argc, argv, tern::tools::lab_commands(),
                             {.version = tern::release_version(), .commit = TERN_COMMIT});
}
