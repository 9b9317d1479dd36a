# libtern.so: the static library tern_capi and everything that it uses, behind the symbols of
# tern/capi/tern.h. docs/c-api.md describes it.
set(symbols ${TERN_ROOT}/tern/capi/libtern.map)
add_library(tern_shared SHARED apps/older_glibc.cpp)
set_target_properties(tern_shared PROPERTIES
    OUTPUT_NAME tern
    SOVERSION 1  # TERN_ABI_VERSION
    LIBRARY_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/lib
    LINK_DEPENDS ${symbols})
target_include_directories(tern_shared INTERFACE ${TERN_ROOT})
target_link_libraries(tern_shared PRIVATE $<LINK_LIBRARY:WHOLE_ARCHIVE,tern_capi>)

# As in tern_static, the static libraries come first, so that the shared ones are not needed. Only the
# three stack-switching functions are taken from Boost.Context: the rest of Debian's archive uses
# initial-exec TLS, which would make dlopen() fail.
# libgcc_s stays shared, because an exception that a C++ host throws in a callback needs one unwinder.
# The library cannot be unloaded: it has threads and a SIGBUS handler.
target_link_options(tern_shared PRIVATE
    LINKER:--version-script=${symbols} LINKER:-z,nodelete LINKER:--as-needed)
if(NOT TERN_SANITIZE)
    target_link_options(tern_shared PRIVATE -static-libstdc++ LINKER:-z,defs
        LINKER:--undefined=jump_fcontext,--undefined=make_fcontext,--undefined=ontop_fcontext
        LINKER:--push-state,-Bstatic,-lboost_context,--whole-archive,-lstdc++,--pop-state)
endif()
if(TERN_IS_X86_64)
    target_sources(tern_shared PRIVATE apps/static_libraries.cpp)
endif()
if(TERN_LTO AND NOT TERN_LTO_AND_PLAIN AND NOT TERN_C_LIBRARY_ONLY)
    set_target_properties(tern_shared PROPERTIES EXCLUDE_FROM_ALL ON)  # It would optimise everything again.
endif()

# The components `library` (what programs load) and `library_development` (what they are built with).
function(tern_install_c_library)
    install(TARGETS tern_shared LIBRARY COMPONENT library NAMELINK_COMPONENT library_development)
    install(FILES LICENSE DESTINATION ${CMAKE_INSTALL_DATADIR}/doc/libtern1 RENAME copyright
        COMPONENT library)
    install(FILES tern/capi/tern.h DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/tern/capi
        COMPONENT library_development)
    set(directory ${CMAKE_INSTALL_LIBDIR}/pkgconfig)
    file(RELATIVE_PATH to_prefix /${directory} /)
    configure_file(packaging/libtern.pc.in package/libtern.pc @ONLY)
    install(FILES ${PROJECT_BINARY_DIR}/package/libtern.pc DESTINATION ${directory}
        COMPONENT library_development)
endfunction()
