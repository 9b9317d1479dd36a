# Builds the contents of the wheel: two extension modules, libtern.so beside them, and the tern program.
# pip runs this file through scikit-build-core.
cmake_minimum_required(VERSION 3.25)
project(tern_cluster LANGUAGES C)

set(TERN_PREBUILT "" CACHE STRING "A directory with libtern.so.1 and tern, to package instead of building them")

get_filename_component(root ../.. ABSOLUTE)
set(header ${root}/tern/capi/tern.h)
if(NOT EXISTS ${header})
    message(FATAL_ERROR "${header} is missing. Build this package inside a checkout of Tern, with pip wheel or pip install.")
endif()

if(TERN_PREBUILT)
    if(NOT IS_ABSOLUTE ${TERN_PREBUILT})
        message(FATAL_ERROR "TERN_PREBUILT must be an absolute path, but it is ${TERN_PREBUILT}.")
    endif()
    find_file(library libtern.so.1 PATHS ${TERN_PREBUILT} PATH_SUFFIXES lib bin NO_DEFAULT_PATH NO_CACHE)
    find_program(program tern PATHS ${TERN_PREBUILT} PATH_SUFFIXES bin NO_DEFAULT_PATH NO_CACHE)
    if(NOT library OR NOT program)
        message(FATAL_ERROR "${TERN_PREBUILT} lacks libtern.so.1 or tern. Build both, or unset TERN_PREBUILT.")
    endif()
else()
    include(ExternalProject)
    set(prefix ${PROJECT_BINARY_DIR}/installed)
    set(library ${prefix}/lib/libtern.so.1)
    set(program ${prefix}/bin/tern)
    ExternalProject_Add(tern
        SOURCE_DIR ${root}
        CMAKE_ARGS -DTERN_C_LIBRARY_ONLY=ON -DTERN_WITH_PROGRAM=ON -DCMAKE_MAKE_PROGRAM=${CMAKE_MAKE_PROGRAM}
            -DCMAKE_INSTALL_PREFIX=${prefix} -DCMAKE_INSTALL_LIBDIR=lib
        INSTALL_COMMAND ${CMAKE_COMMAND} --install . --component library
        COMMAND ${CMAKE_COMMAND} --install . --component program
        BUILD_BYPRODUCTS ${library} ${program}
        USES_TERMINAL_CONFIGURE ON
        USES_TERMINAL_BUILD ON)
endif()

set(stripped ${PROJECT_BINARY_DIR}/stripped)
file(MAKE_DIRECTORY ${stripped})
add_custom_command(OUTPUT ${stripped}/libtern.so.1 ${stripped}/tern
    COMMAND ${CMAKE_STRIP} -o ${stripped}/libtern.so.1 ${library}
    COMMAND ${CMAKE_STRIP} -o ${stripped}/tern ${program}
    DEPENDS ${library} ${program} $<TARGET_NAME_IF_EXISTS:tern> VERBATIM)
add_custom_target(stripped_files DEPENDS ${stripped}/libtern.so.1 ${stripped}/tern)
add_library(libtern SHARED IMPORTED)
set_target_properties(libtern PROPERTIES IMPORTED_LOCATION ${stripped}/libtern.so.1 IMPORTED_SONAME libtern.so.1)

find_package(Python REQUIRED COMPONENTS Interpreter Development.Module)
add_custom_command(OUTPUT _native.c
    COMMAND Python::Interpreter ${PROJECT_SOURCE_DIR}/generate_native.py ${header} _native.c
    DEPENDS generate_native.py ${header} VERBATIM)
Python_add_library(_native MODULE _native.c)
Python_add_library(_sql MODULE sql_module.c)
foreach(module _native _sql)
    add_dependencies(${module} stripped_files)
    target_include_directories(${module} PRIVATE ${root})
    target_link_libraries(${module} PRIVATE libtern)
    # Both use only the stable ABI, so one wheel serves every later version of Python.
    set_target_properties(${module} PROPERTIES SUFFIX .abi3.so INSTALL_RPATH $ORIGIN)
endforeach()

install(TARGETS _native _sql DESTINATION tern_cluster)
install(FILES ${stripped}/libtern.so.1 DESTINATION tern_cluster)
install(PROGRAMS ${stripped}/tern DESTINATION ${SKBUILD_SCRIPTS_DIR})
install(FILES ${root}/LICENSE DESTINATION ${SKBUILD_METADATA_DIR}/licenses)
if(TERN_PREBUILT)
    install(FILES ${TERN_PREBUILT}/THIRD-PARTY-LICENSES.txt DESTINATION ${SKBUILD_METADATA_DIR}/licenses OPTIONAL)
endif()
