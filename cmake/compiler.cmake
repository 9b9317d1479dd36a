# Warnings at the strictest setting, as errors; sanitizers, LTO and the linker as options. In another
# project its own settings hold, but for its warnings: there is nobody to mend what they find here.
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 19)
    # libstdc++ hides <expected> from a compiler that claims less of concepts than GCC does; what it
    # needs of them, Clang 16 has.
    add_compile_options(-U__cpp_concepts -D__cpp_concepts=202002L -Wno-builtin-macro-redefined)
endif()
if(NOT PROJECT_IS_TOP_LEVEL)
    add_compile_options(-w)
    return()
endif()

add_compile_options(
    -Wall -Wextra -Wpedantic -Wconversion -Wsign-conversion -Wshadow -Wold-style-cast
    -Wcast-qual -Wcast-align -Wnon-virtual-dtor -Woverloaded-virtual -Wnull-dereference
    -Wimplicit-fallthrough -Wundef -Wformat=2)
# A warning from a newer compiler than those that Tern is developed with must not stop a user's build.
if(NOT TERN_C_LIBRARY_ONLY AND NOT (CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_GREATER_EQUAL 13))
    add_compile_options(-Werror)
endif()
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    # GCC 12 reports these inside its own standard library once it inlines.
    add_compile_options(-Wno-null-dereference -Wno-array-bounds -Wno-stringop-overflow
                        -Wno-stringop-overread -Wno-restrict -Wno-maybe-uninitialized
                        -Wduplicated-cond -Wlogical-op
                        -Wno-subobject-linkage)  # takes every file of a unit for a header
else()
    add_compile_options(-Wno-deprecated-declarations)  # of GCC 12's own std::stable_sort
endif()
add_compile_options(-fno-omit-frame-pointer)

# libtern.so links the same static libraries as the programs do. Every target gets these options, because
# a precompiled header must match its users. Nothing is interposed, so functions are still inlined.
if(TERN_C_LIBRARY)
    add_compile_options(-fPIC -fno-semantic-interposition)
endif()

# GCC spends a sixth of its time collecting garbage. Where memory allows, it does that only above 2 GiB.
cmake_host_system_information(RESULT memory_mib QUERY TOTAL_PHYSICAL_MEMORY)
foreach(limit_file /sys/fs/cgroup/memory.max /sys/fs/cgroup/memory/memory.limit_in_bytes)  # in a container
    if(EXISTS ${limit_file})
        file(STRINGS ${limit_file} limit)
        math(EXPR memory "${memory_mib} << 20")
        if(limit LESS memory)
            math(EXPR memory_mib "${limit} >> 20")
        endif()
    endif()
endforeach()
cmake_host_system_information(RESULT cpus QUERY NUMBER_OF_LOGICAL_CORES)
math(EXPR ample_mib "${cpus} * 6144")
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND memory_mib GREATER ample_mib)
    add_compile_options(--param=ggc-min-heapsize=2097152)
    add_link_options(--param=ggc-min-heapsize=2097152)
endif()

if(TERN_PLANTED_FAULTS)
    add_compile_definitions(TERN_PLANTED_FAULTS=1)
endif()

if(TERN_SANITIZE)
    add_compile_options(-fsanitize=${TERN_SANITIZE} -fno-sanitize-recover=all)
    add_link_options(-fsanitize=${TERN_SANITIZE})
    if(TERN_NO_SANITIZE)
        add_compile_options(-fno-sanitize=${TERN_NO_SANITIZE})
    endif()
    if(TERN_SANITIZE MATCHES "address" AND CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
        # A function with more accesses to memory calls what checks them, instead of having it inline at
        # each: long ones compile in two thirds of the time.
        add_compile_options("SHELL:-mllvm -asan-instrumentation-with-call-threshold=40")
    endif()
endif()

if(TERN_LTO)
    set(CMAKE_INTERPROCEDURAL_OPTIMIZATION ON)
    add_compile_options(-flto=auto)
    add_link_options(-flto=auto)
    if(TERN_LTO_AND_PLAIN)
        add_compile_options(-ffat-lto-objects)
    endif()
else()
    find_program(TERN_MOLD mold)
    if(TERN_MOLD)
        add_link_options(-fuse-ld=mold)
    endif()
endif()

# Assertions name their file from here. With the whole path, another checkout would find nothing of this
# one's in the compiler's cache.
add_compile_options(-fmacro-prefix-map=${CMAKE_SOURCE_DIR}/=)

find_program(TERN_CCACHE ccache)
if(TERN_CCACHE)
    # Paths below the sources count as relative ones, so that another checkout finds what this one built.
    # What it does not have is not preprocessed twice; the sloppiness is what precompiled headers take.
    set(CMAKE_CXX_COMPILER_LAUNCHER
        env CCACHE_BASEDIR=${CMAKE_SOURCE_DIR} CCACHE_NOHASHDIR=1 CCACHE_MAXSIZE=20G CCACHE_DEPEND=1
        CCACHE_SLOPPINESS=pch_defines,time_macros ${TERN_CCACHE})
endif()
