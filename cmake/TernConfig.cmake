# find_package(Tern): targets Tern::client, Tern::archive_client, Tern::cluster_client,
# Tern::cluster_service, Tern::node and Tern::testing.
include(CMakeFindDependencyMacro)
find_dependency(Threads)
find_dependency(fmt)

# Only Tern::node and Tern::testing link these, so other programs do not need them.
find_package(ZLIB QUIET)
find_package(OpenSSL QUIET)
find_package(PkgConfig QUIET)
if(PKG_CONFIG_FOUND)
    pkg_check_modules(ISAL QUIET IMPORTED_TARGET libisal)
endif()

include(${CMAKE_CURRENT_LIST_DIR}/TernTargets.cmake)
