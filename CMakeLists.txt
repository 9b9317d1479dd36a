cmake_minimum_required(VERSION 3.25)
project(tern VERSION 2.0.0 LANGUAGES CXX)  # Change it with ./dev version.
if(POLICY CMP0167)
    cmake_policy(SET CMP0167 NEW)  # Use Boost's own CMake files.
endif()

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)

option(TERN_C_LIBRARY "Build libtern.so, which needs position-independent code" ON)
option(TERN_C_LIBRARY_ONLY "For packages: build and install only libtern.so and tern.h, optimised" OFF)
option(TERN_WITH_PROGRAM "With TERN_C_LIBRARY_ONLY: also the tern program" OFF)
option(TERN_LTO "Link-time optimisation" ${TERN_C_LIBRARY_ONLY})
option(TERN_LTO_AND_PLAIN "With TERN_LTO: libraries for any linker, too, which takes longer" OFF)
option(TERN_PLANTED_FAULTS "Faults that tests can plant (tern/base/planted_fault.hpp)" OFF)
set(TERN_SANITIZE "" CACHE STRING "Sanitizers to build with, as -fsanitize= takes them")
set(TERN_NO_SANITIZE "" CACHE STRING "Checks of these sanitizers to leave out, as -fno-sanitize= takes them")

if(TERN_C_LIBRARY_ONLY)
    set(TERN_C_LIBRARY ON)
    if(NOT CMAKE_BUILD_TYPE)
        set(CMAKE_BUILD_TYPE Release)
    endif()
elseif(PROJECT_IS_TOP_LEVEL)
    set(TERN_WITH_TESTS ON)
endif()
string(COMPARE EQUAL "${CMAKE_SYSTEM_PROCESSOR}" x86_64 TERN_IS_X86_64)

include(cmake/compiler.cmake)
include(cmake/precompiled.cmake)
include(cmake/rooms.cmake)

set(required_here)
if(PROJECT_IS_TOP_LEVEL)
    include(GNUInstallDirs)
    set(required_here REQUIRED)  # another project may do without a node of its own
endif()
find_package(Threads REQUIRED)
if(NOT TARGET fmt::fmt)
    find_package(fmt REQUIRED)
endif()
find_package(nlohmann_json 3.11 REQUIRED)
find_package(ZLIB ${required_here})
find_package(OpenSSL 3 ${required_here})
find_package(PkgConfig ${required_here})
if(PKG_CONFIG_FOUND)
    pkg_check_modules(ISAL ${required_here} IMPORTED_TARGET libisal)
    pkg_check_modules(XDP QUIET libxdp libbpf)
endif()

# The rooms, left to right: a room may use those to its left, never those to its right. What programs
# of users need without the rest of a room is a part.
set(archive_client client/.* error_codes.cpp protocol.cpp segment_file.cpp)
set(cluster_client client/.* cluster_types.cpp)
set(cluster_service service/.* store/.* mark_file_places.cpp)

# A store loads SQLite when it opens, so only the header is needed here. Without it, a store refuses to open.
find_path(TERN_SQLITE_INCLUDE_DIR sqlite3.h)
if(NOT TERN_SQLITE_INCLUDE_DIR)
    message(STATUS "sqlite3.h was not found, so services cannot have a store. Install libsqlite3-dev.")
    set(unused_store_files "store/(sql|deterministic/|plain/).*")
endif()

# A new version recompiles only this file.
set_source_files_properties(tern/base/release.cpp PROPERTIES COMPILE_DEFINITIONS TERN_VERSION="${PROJECT_VERSION}"
    SKIP_UNITY_BUILD_INCLUSION ON SKIP_PRECOMPILE_HEADERS ON)

tern_room(base      USES fmt::fmt)
tern_room(platform  USES tern_base Threads::Threads WITHOUT sim/.* xdp/.*)
tern_room(memory    USES tern_platform)
tern_room(wire      USES tern_memory)
tern_room(logbuffer USES tern_wire)
tern_room(client    USES tern_logbuffer)
tern_part(archive_client OF archive FILES ${archive_client} USES tern_client)
tern_part(cluster_client OF cluster FILES ${cluster_client} USES tern_client)
tern_part(cluster_service OF cluster FILES ${cluster_service} WITHOUT ${unused_store_files}
    USES tern_cluster_client tern_archive_client)
target_link_libraries(tern_cluster_service PUBLIC $<BUILD_INTERFACE:nlohmann_json::nlohmann_json>)
if(TERN_SQLITE_INCLUDE_DIR)
    target_include_directories(tern_cluster_service SYSTEM PRIVATE ${TERN_SQLITE_INCLUDE_DIR})
else()
    target_compile_definitions(tern_cluster_service PRIVATE TERN_WITHOUT_SQLITE)
endif()
if(ZLIB_FOUND AND ISAL_FOUND AND OPENSSL_FOUND)
    tern_room(driver  USES tern_logbuffer OpenSSL::SSL)
    tern_room(archive USES tern_archive_client ZLIB::ZLIB PkgConfig::ISAL OpenSSL::Crypto WITHOUT ${archive_client})
    tern_room(cluster USES tern_cluster_service tern_archive WITHOUT ${cluster_client} ${cluster_service})
    file(GLOB node_core CONFIGURE_DEPENDS RELATIVE ${TERN_ROOT}/tern/node tern/node/*.cpp)
    list(REMOVE_ITEM node_core run_member.cpp)
    tern_room(node    USES tern_cluster tern_driver WITHOUT ".*/.*" ${node_core})
    include(cmake/member_runtime.cmake)
endif()

# The test kit, and the part of the simulator that it needs. The simulator's stacks come from Boost. An
# installed Tern names that library directly, so that find_package(Tern) does not look for Boost.
if(PROJECT_IS_TOP_LEVEL)
    find_package(Boost REQUIRED COMPONENTS context)
else()
    find_package(Boost QUIET COMPONENTS context)
endif()
if(TARGET Boost::context AND TARGET tern_node)
    tern_part(platform_sim OF platform FILES sim/.*
        USES tern_platform $<BUILD_INTERFACE:Boost::context> $<INSTALL_INTERFACE:boost_context>)
    tern_part(sim_core OF testing FILES sim/.* USES tern_node tern_platform_sim)
    tern_room(testing USES tern_sim_core WITHOUT sim/.*)
    tern_room(capi USES tern_testing)
    tern_without_lto(tern_platform_sim)
    tern_without_lto(tern_sim_core)
    tern_without_lto(tern_testing)
endif()
if(NOT PROJECT_IS_TOP_LEVEL)
    return()  # another project builds the libraries along, and needs none of what follows
endif()

set_source_files_properties(apps/static_libraries.cpp apps/older_glibc.cpp PROPERTIES
    COMPILE_OPTIONS -fno-lto SKIP_PRECOMPILE_HEADERS ON)
if(TERN_C_LIBRARY)
    include(cmake/c_library.cmake)
endif()
if(TERN_C_LIBRARY_ONLY)
    tern_install_c_library()
    if(NOT TERN_WITH_PROGRAM)
        return()
    endif()
endif()

find_package(CLI11 REQUIRED)
if(NOT XDP_FOUND)
    message(FATAL_ERROR "The tern program needs libxdp and libbpf: install libxdp-dev and libbpf-dev")
endif()

# What any program with a command line needs, and what the demo does: it runs nodes, and shuts them down as
# an operator would.
set(tools_line command_line.cpp json.cpp program.cpp version.cpp)
set(tools_demo cluster/cluster_tool.* cluster/module_snapshot_text.cpp cluster/operations.cpp cluster_mark_text.cpp
    cluster_tool.* configuration.cpp demo/.* demo_command.cpp directory_argument.cpp error_text.cpp health/health.cpp
    metrics/http_client.cpp node_command.cpp settings/upstream_profiles.cpp sql/sql_request.cpp
    sql/sql_service.cpp)
# The samples carry data, so they are optimised. The rest of the tools writes text.
set(tools_load samples/.*)
tern_part(tools_line OF tools FILES ${tools_line}
    USES $<IF:$<BOOL:$<TARGET_PROPERTY:TERN_WITHOUT_GATEWAY>>,tern_node_core,tern_node>
        nlohmann_json::nlohmann_json CLI11::CLI11)
tern_part(tools_demo OF tools FILES ${tools_demo} USES tern_tools_line)
tern_part(tools_load OF tools FILES ${tools_load} USES tern_tools)
tern_room(tools USES tern_tools_demo tern_tools_load WITHOUT ${tools_line} ${tools_demo} ${tools_load})
file(GLOB console_page CONFIGURE_DEPENDS tern/tools/console/page/*)
tern_texts(tern_tools tern/tools/console/page.hpp ${console_page})
tern_quick_to_build(tern_tools_line)
tern_quick_to_build(tern_tools_demo)
tern_quick_to_build(tern_tools)

add_library(tern_main OBJECT apps/tern.cpp)
target_link_libraries(tern_main PUBLIC tern_tools)
tern_knows_its_commit(tern_main)

# This program is installed as `tern`. A checkout's own `tern` also has the commands of lab/.
add_executable(tern_packaged apps/no_lab_commands.cpp)
target_link_libraries(tern_packaged PRIVATE tern_main)

# The same to copy to another machine (x86-64). Static libraries come first and whole, so that the
# shared ones are not needed; libstdc++, too, or GCC 12 crashes in link-time optimisation.
# The C library stays shared: it looks up hosts and users as the machine says.
add_executable(tern_static EXCLUDE_FROM_ALL apps/no_lab_commands.cpp apps/static_libraries.cpp apps/older_glibc.cpp)
target_link_libraries(tern_static PRIVATE tern_main)
include(cmake/static_libraries.cmake)
target_link_options(tern_static PRIVATE -static-libstdc++ -static-libgcc LINKER:--as-needed
    LINKER:--push-state,-Bstatic,--whole-archive,${static_libraries},-lstdc++,--pop-state)

if(TERN_C_LIBRARY_ONLY)
    set(program tern_packaged)
    if(TERN_IS_X86_64)
        set(program tern_static)
    endif()
    set_target_properties(tern_packaged PROPERTIES EXCLUDE_FROM_ALL ON)
    set_target_properties(${program} PROPERTIES EXCLUDE_FROM_ALL OFF)
    install(PROGRAMS $<TARGET_FILE:${program}> TYPE BIN RENAME tern COMPONENT program)
    if(NOT CMAKE_BUILD_TYPE MATCHES "Deb")
        target_link_options(${program} PRIVATE -s)  # cmake --install --strip passes over PROGRAMS
    endif()
    return()
endif()

include(cmake/lab.cmake)
include(cmake/install.cmake)
find_package(GTest REQUIRED)
find_package(rapidcheck REQUIRED)
target_link_libraries(platform_tests PRIVATE tern_node)

# The demo alone is much less to build.
add_executable(tern_demo EXCLUDE_FROM_ALL apps/demo.cpp)
target_link_libraries(tern_demo PRIVATE tern_tools_demo)
set_target_properties(tern_demo tern_tools_demo tern_tools_line PROPERTIES TERN_WITHOUT_GATEWAY ON)

tern_examples(USES tern_node)
target_link_libraries(example_ledger_test PRIVATE tern_testing)

# A program for every decoder, any bytes into it.
tern_fuzz_target(channel_uri      USES tern_wire)
tern_fuzz_target(driver_events    USES tern_wire)
tern_fuzz_target(client_commands  USES tern_wire)
tern_fuzz_target(udp_frames       USES tern_wire)
tern_fuzz_target(packets          USES tern_node)
tern_fuzz_target(archive_messages USES tern_wire)
tern_fuzz_target(cluster_messages USES tern_wire)
tern_fuzz_target(cnc_file         USES tern_memory)
tern_fuzz_target(reports          USES tern_memory)
tern_fuzz_target(rings            USES tern_memory)
tern_fuzz_target(snapshot_records USES tern_cluster)
tern_fuzz_target(store_pages      USES tern_cluster tern_platform_sim)
tern_fuzz_target(changes          USES tern_cluster_service)
tern_fuzz_target(handlers         USES tern_cluster_service)
tern_fuzz_target(exactly_once     USES tern_cluster)
tern_fuzz_target(call_batch       USES tern_cluster)
tern_fuzz_target(mark_files       USES tern_memory)
tern_fuzz_target(log_buffer       USES tern_logbuffer)
tern_fuzz_target(catalog          USES tern_archive)
tern_fuzz_target(checksum_table   USES tern_archive)
tern_fuzz_target(recording_log    USES tern_cluster)
tern_fuzz_target(stored_log       USES tern_cluster)
tern_fuzz_target(member_status    USES tern_cluster)
tern_fuzz_target(queries          USES tern_cluster)
tern_fuzz_target(undone_commands  USES tern_cluster)
tern_fuzz_target(member_file      USES tern_node)
tern_fuzz_target(bucket           USES tern_node)
tern_fuzz_target(http             USES tern_node)
tern_fuzz_target(restore_point    USES tern_tools)
tern_fuzz_target(sql_arguments    USES tern_tools)
tern_fuzz_target(bench_hosts      USES tern_bench)
tern_fuzz_target(peers_file       USES tern_driver)
tern_fuzz_target(sealed_socket    USES tern_driver)

tern_thread_tests(USES tern_cluster_service tern_driver)

# Beside the rooms: what exercises the house as a whole.
tern_test_support()
tern_test_suite(sim_tests         DIR lab/sim           USES tern_sim rapidcheck ALONE)
tern_test_suite(data_path_tests   DIR tests/data_path   USES tern_driver tern_client ALONE)
tern_test_suite(cost_tests        DIR tests/cost        USES tern_node ALONE)
set_source_files_properties(tests/cost/counted_calls.cpp PROPERTIES
    SKIP_UNITY_BUILD_INCLUSION ON)  # calls that it counts must find its functions by linking
tern_test_suite(integration_tests DIR tests/integration USES tern_test_support tern_tools)
tern_test_suite(interop_tests     DIR tests/interop     USES tern_test_support tern_tools)
tern_test_suite(fault_tests       DIR tests/faults      USES tern_sim tern_test_support tern_bench ${XDP_LINK_LIBRARIES})
add_executable(http_member tests/http/member.cpp)
add_executable(typed_member tests/http/typed_member.cpp)
foreach(program http_member typed_member)
    target_link_libraries(${program} PRIVATE tern_node)
    tern_for_tests(${program})
    tern_quick_to_build(${program})
endforeach()
include(cmake/tidy.cmake)
get_property(examples GLOBAL PROPERTY TERN_EXAMPLES)
add_dependencies(integration_tests tern_demo ${examples})  # it runs them
