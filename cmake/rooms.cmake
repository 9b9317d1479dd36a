# tern_room(NAME USES libs...): the library tern_NAME of tern/NAME, and the unit tests that stand
# beside its sources as NAME_tests. Files named *_test.cpp are tests, all other *.cpp the room.
include_guard()
set(TERN_ROOT ${CMAKE_CURRENT_SOURCE_DIR})

# tern_knows_its_commit(TARGET): it may include "tern/commit.hpp", which each build looks at. A new commit
# compiles what does and links the program again; so one small source of one program should.
function(tern_knows_its_commit target)
    set(header ${CMAKE_BINARY_DIR}/commit/tern/commit.hpp)
    add_custom_target(${target}_commit BYPRODUCTS ${header}
        COMMAND ${CMAKE_COMMAND} -D SOURCES=${TERN_ROOT} -D HEADER=${header}
            -P ${TERN_ROOT}/cmake/commit.cmake
        COMMENT "Looking at the commit" VERBATIM)
    add_dependencies(${target} ${target}_commit)
    target_include_directories(${target} PRIVATE ${CMAKE_BINARY_DIR}/commit)
endfunction()

# What tests find by its path. A header and not options of the compiler: those would tie what ccache
# keeps of all tests to this directory.
file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/generated/tern/test_paths.hpp CONTENT
"#pragma once
#define TERN_SOURCE_DIR \"@TERN_ROOT@\"
#define TERN_GOLDEN_DIR \"@TERN_ROOT@/tests/golden\"
#define TERN_BINARY \"@CMAKE_RUNTIME_OUTPUT_DIRECTORY@/tern\"
" @ONLY)

# Most of a file's compile time is reading headers, so a target's sources compile as a few units. Which
# one a source is in depends on its name alone: a new file leaves the other units as they are. A file in
# TERN_EDITED (./dev build keeps that list) compiles by itself, so that its next change costs no more
# than the file.
option(TERN_UNITS "Compile many sources as one unit" ON)
set(TERN_EDITED "" CACHE STRING "Sources that compile by themselves all the same")
set(TERN_UNIT_SOURCES 45)  # on average; of one target: TERN_UNIT_SOURCES_target
# The room edited most: the unit that an edited file leaves has to compile again, too.
set(TERN_UNIT_SOURCES_tern_driver 12 CACHE STRING "The average number of sources in a unity batch of the driver")
# Built last, when there is nothing else to build: two units each, for two processors.
set(TERN_UNIT_SOURCES_tern_tools_demo 25)
set(TERN_UNIT_SOURCES_integration_tests 25)
set(TERN_UNIT_SOURCES_interop_tests 25)

function(tern_units target)
    if(NOT TERN_UNITS)
        return()
    endif()
    get_target_property(sources ${target} SOURCES)
    list(LENGTH sources count)
    set(size ${TERN_UNIT_SOURCES})
    if(DEFINED TERN_UNIT_SOURCES_${target})
        set(size ${TERN_UNIT_SOURCES_${target}})
    endif()
    math(EXPR units "(${count} + ${size} - 1) / ${size}")
    foreach(source ${sources})
        file(RELATIVE_PATH name ${TERN_ROOT} ${source})
        if(NOT name IN_LIST TERN_EDITED)
            string(SHA1 hash ${name})
            string(SUBSTRING ${hash} 0 6 hash)
            math(EXPR unit "0x${hash} % ${units}")
            set_source_files_properties(${source} PROPERTIES UNITY_GROUP ${unit})
        endif()
    endforeach()
    set_target_properties(${target} PROPERTIES UNITY_BUILD ON UNITY_BUILD_MODE GROUP)
    tern_precompiled(${target} rooms)
endfunction()

# Optimising all of a program at once is for what carries data.
function(tern_without_lto target)
    if(TERN_LTO)
        set_target_properties(${target} PROPERTIES INTERPROCEDURAL_OPTIMIZATION OFF)
        target_compile_options(${target} PRIVATE -O2 -fno-lto)
    endif()
endfunction()

# What nobody waits for when it runs: optimising it takes far longer than that saves, above all with what
# sanitizers add in the builds for tests.
function(tern_quick_to_build target)
    if(CMAKE_BUILD_TYPE STREQUAL "Debug")
        target_compile_options(${target} PRIVATE -O0)
        tern_precompiled(${target} tools)
    else()
        tern_without_lto(${target})
        target_compile_options(${target} PRIVATE -O1)
    endif()
endfunction()

# What only tests need is built with everything else in the builds for tests; elsewhere when it is named.
function(tern_for_tests target)
    if(NOT CMAKE_BUILD_TYPE STREQUAL "Debug")
        set_target_properties(${target} PROPERTIES EXCLUDE_FROM_ALL ON)
    endif()
endfunction()

function(tern_test_target name)
    tern_for_tests(${name})
    tern_units(${name})
    tern_quick_to_build(${name})
    tern_precompiled(${name} tests)
    if(NOT TARGET plant_from_environment)
        add_library(plant_from_environment OBJECT EXCLUDE_FROM_ALL ${TERN_ROOT}/tests/plant_from_environment.cpp)
        target_link_libraries(plant_from_environment PRIVATE tern_base)
    endif()
    target_link_libraries(${name} PRIVATE plant_from_environment tern_platform_sim GTest::gmock GTest::gtest_main)
    target_include_directories(${name} PRIVATE ${CMAKE_BINARY_DIR}/generated)
endfunction()

# tern_room(NAME USES libs... [WITHOUT patterns...]): WITHOUT what is a library of its own.
function(tern_room name)
    cmake_parse_arguments(ROOM "" "" "USES;WITHOUT" ${ARGN})
    file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${TERN_ROOT}/tern/${name}/*.cpp)
    set(tests ${sources})
    list(FILTER sources EXCLUDE REGEX "_test\\.cpp$")
    list(FILTER tests INCLUDE REGEX "_test\\.cpp$")
    foreach(pattern ${ROOM_WITHOUT})
        list(FILTER sources EXCLUDE REGEX "^${TERN_ROOT}/tern/${name}/${pattern}$")
    endforeach()
    tern_library(${name} SOURCES ${sources} USES ${ROOM_USES})
    if(tests AND TERN_WITH_TESTS)
        add_executable(${name}_tests ${tests})
        target_link_libraries(${name}_tests PRIVATE tern_${name})
        tern_test_target(${name}_tests)
    endif()
endfunction()

# tern_thread_tests(USES libs...): thread_tests, the tests of the rooms that start threads, once more and for
# the thread sanitizer. The others have nothing to tell it.
function(tern_thread_tests)
    cmake_parse_arguments(TESTS "" "" "USES" ${ARGN})
    file(GLOB_RECURSE tests CONFIGURE_DEPENDS ${TERN_ROOT}/tern/*_test.cpp)
    # The C ABI would need the whole library built with the thread sanitizer, which CI has no time for.
    list(FILTER tests EXCLUDE REGEX "/tern/capi/")
    foreach(test ${tests})
        file(STRINGS ${test} threads REGEX "std::(jthread|thread|async|this_thread::yield)" LIMIT_COUNT 1)
        if(threads)
            list(APPEND sources ${test})
        endif()
    endforeach()
    add_executable(thread_tests EXCLUDE_FROM_ALL ${sources})
    target_link_libraries(thread_tests PRIVATE ${TESTS_USES})
    tern_test_target(thread_tests)
endfunction()

# tern_part(NAME OF room FILES patterns... [WITHOUT pattern] USES libs...): the library tern_NAME of some of a room's
# sources, for programs that can do without the rest and what that links.
function(tern_part name)
    cmake_parse_arguments(PART "" "OF;WITHOUT" "FILES;USES" ${ARGN})
    file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${TERN_ROOT}/tern/${PART_OF}/*.cpp)
    list(JOIN PART_FILES "|" patterns)
    list(FILTER sources INCLUDE REGEX "^${TERN_ROOT}/tern/${PART_OF}/(${patterns})$")
    list(FILTER sources EXCLUDE REGEX "_test\\.cpp$|^${TERN_ROOT}/tern/${PART_OF}/${PART_WITHOUT}$")
    tern_library(${name} SOURCES ${sources} USES ${PART_USES})
endfunction()

# The library tern_NAME, to other projects Tern::NAME.
function(tern_library name)
    cmake_parse_arguments(LIBRARY "" "" "SOURCES;USES" ${ARGN})
    add_library(tern_${name} STATIC ${LIBRARY_SOURCES})
    add_library(Tern::${name} ALIAS tern_${name})
    tern_units(tern_${name})
    target_include_directories(tern_${name} PUBLIC
        $<BUILD_INTERFACE:${TERN_ROOT}> $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
    target_compile_features(tern_${name} PUBLIC cxx_std_23)
    target_link_libraries(tern_${name} PUBLIC ${LIBRARY_USES})
    set_target_properties(tern_${name} PROPERTIES EXPORT_NAME ${name})
    if(NOT PROJECT_IS_TOP_LEVEL)  # built when it is linked, and its headers are not the parent's to mend
        set_target_properties(tern_${name} PROPERTIES EXCLUDE_FROM_ALL ON SYSTEM ON)
    endif()
endfunction()

# tern_texts(TARGET HEADER files...): its sources may include HEADER, which has each file as a string of its
# name: console.js is tern::text::console_js.
function(tern_texts target header)
    foreach(file ${ARGN})
        file(READ ${file} text)
        get_filename_component(name ${file} NAME)
        string(MAKE_C_IDENTIFIER ${name} name)
        string(APPEND texts "inline constexpr std::string_view ${name} = R\"~~~(${text})~~~\";\n")
        set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${file})
    endforeach()
    file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/generated/${header} CONTENT
"#pragma once
#include <string_view>

namespace tern::text {
@texts@}  // namespace tern::text
" @ONLY)
    target_include_directories(${target} PRIVATE ${PROJECT_BINARY_DIR}/generated)
endfunction()

# What the suites below share: tests/support, as a library.
function(tern_test_support)
    file(GLOB sources CONFIGURE_DEPENDS ${TERN_ROOT}/tests/support/*.cpp)
    add_library(tern_test_support STATIC ${sources})
    tern_for_tests(tern_test_support)
    tern_units(tern_test_support)
    tern_quick_to_build(tern_test_support)
    tern_precompiled(tern_test_support tests)
    target_link_libraries(tern_test_support PUBLIC tern_tools GTest::gmock GTest::gtest)
    target_include_directories(tern_test_support PUBLIC ${CMAKE_BINARY_DIR}/generated)
endfunction()

# tern_lab(NAME USES libs... [WITHOUT patterns...]): the library tern_NAME of the sources in lab/NAME.
function(tern_lab name)
    cmake_parse_arguments(LAB "" "" "USES;WITHOUT" ${ARGN})
    file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${TERN_ROOT}/lab/${name}/*.cpp)
    foreach(pattern ".*_test\\.cpp" ${LAB_WITHOUT})
        list(FILTER sources EXCLUDE REGEX "^${TERN_ROOT}/lab/${name}/${pattern}$")
    endforeach()
    tern_library(${name} SOURCES ${sources} USES ${LAB_USES})
endfunction()

# tern_test_suite(NAME DIR dir USES libs... [ALONE]): one test program of the *.cpp under dir; in
# lab/, only of its *_test.cpp. ALONE: it does not run the tern binary.
function(tern_test_suite name)
    cmake_parse_arguments(SUITE "ALONE" "DIR" "USES" ${ARGN})
    file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${TERN_ROOT}/${SUITE_DIR}/*.cpp)
    if(SUITE_DIR MATCHES "^lab/")
        list(FILTER sources INCLUDE REGEX "_test\\.cpp$")
    endif()
    if(sources)
        add_executable(${name} ${sources})
        target_include_directories(${name} PRIVATE ${TERN_ROOT})
        target_link_libraries(${name} PRIVATE ${SUITE_USES})
        tern_test_target(${name})
        if(NOT SUITE_ALONE)
            add_dependencies(${name} tern)
        endif()
    endif()
endfunction()

# tern_fuzz_target(NAME USES libs...): the program fuzz_NAME of tests/fuzz/NAME_fuzz.cpp. Built for
# libFuzzer (preset fuzz) it fuzzes; otherwise it runs the files that it is given.
function(tern_fuzz_target name)
    cmake_parse_arguments(FUZZ "" "" "USES" ${ARGN})
    add_executable(fuzz_${name} ${TERN_ROOT}/tests/fuzz/${name}_fuzz.cpp)
    tern_for_tests(fuzz_${name})
    target_include_directories(fuzz_${name} PRIVATE ${TERN_ROOT})
    target_link_libraries(fuzz_${name} PRIVATE ${FUZZ_USES})
    if(TERN_SANITIZE MATCHES "fuzzer")
        target_link_options(fuzz_${name} PRIVATE -fsanitize=fuzzer)
    else()
        if(NOT TARGET fuzz_replay)
            add_library(fuzz_replay OBJECT EXCLUDE_FROM_ALL ${TERN_ROOT}/tests/fuzz/replay_main.cpp)
            target_include_directories(fuzz_replay PRIVATE ${TERN_ROOT})
        endif()
        target_link_libraries(fuzz_${name} PRIVATE fuzz_replay)
        tern_quick_to_build(fuzz_${name})
    endif()
    if(NOT TARGET fuzz_targets)
        add_custom_target(fuzz_targets)
    endif()
    add_dependencies(fuzz_targets fuzz_${name})
endfunction()

# tern_examples(USES libs...): a program example_NAME of each examples/NAME.cpp, and the target
# `examples` for all of them. With link-time optimisation each would optimise the libraries again, so
# there they are built only when they are named.
function(tern_examples)
    cmake_parse_arguments(EXAMPLES "" "" "USES" ${ARGN})
    file(GLOB sources CONFIGURE_DEPENDS ${TERN_ROOT}/examples/*.cpp)
    add_custom_target(examples)
    foreach(source ${sources})
        get_filename_component(name ${source} NAME_WE)
        add_executable(example_${name} ${source})
        target_link_libraries(example_${name} PRIVATE ${EXAMPLES_USES})
        add_dependencies(examples example_${name})
        if(TERN_LTO)
            set_target_properties(example_${name} PROPERTIES EXCLUDE_FROM_ALL ON)
        endif()
        if(CMAKE_BUILD_TYPE STREQUAL "Debug")
            tern_quick_to_build(example_${name})
        endif()
        set_property(GLOBAL APPEND PROPERTY TERN_EXAMPLES example_${name})
    endforeach()
endfunction()
