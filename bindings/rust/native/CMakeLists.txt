# Builds the static libraries behind the C ABI into archives/, for build.rs. As a subdirectory, Tern
# builds neither its tools nor its tests, and needs none of their dependencies.
cmake_minimum_required(VERSION 3.25)
set(CMAKE_BUILD_TYPE Release CACHE STRING "")
set(CMAKE_CXX_FLAGS_RELEASE "-O2 -DNDEBUG" CACHE STRING "")
project(tern_for_rust LANGUAGES CXX)

# Tern would silently leave out the parts that need these.
find_package(ZLIB REQUIRED)
find_package(OpenSSL 3 REQUIRED)
find_package(PkgConfig REQUIRED)
pkg_check_modules(ISAL REQUIRED libisal)
find_package(Boost REQUIRED COMPONENTS context)

# Cargo builds each profile in a new directory, which the cache makes cheap.
find_program(CCACHE ccache)
if(CCACHE)
    set(CMAKE_CXX_COMPILER_LAUNCHER env CCACHE_BASEDIR=${PROJECT_BINARY_DIR} ${CCACHE})
endif()

set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_ARCHIVE_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/archives)
add_subdirectory(../../.. tern EXCLUDE_FROM_ALL)
add_custom_target(archives ALL)
add_dependencies(archives tern_capi)
