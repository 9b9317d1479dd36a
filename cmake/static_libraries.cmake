# Sets static_libraries to the linker options for those libraries of tern_static that vary by system.
set(static_libraries -lz,-lssl,-lcrypto)

pkg_check_modules(CRYPTO QUIET libcrypto)
if("zstd" IN_LIST CRYPTO_STATIC_LIBRARIES)
    string(APPEND static_libraries ,-lzstd)
endif()

# Debian 13's libelf.a is incomplete. There the program loads libxdp.so.1 when it needs it, as `tern` does.
set(with_xdp -lxdp,-lbpf,-lelf,${static_libraries})
include(CheckLinkerFlag)
check_linker_flag(CXX LINKER:--push-state,-Bstatic,--whole-archive,${with_xdp},--pop-state TERN_HAS_STATIC_XDP)
if(TERN_HAS_STATIC_XDP)
    # libxdp.a embeds three BPF programs under GPL-2.0-only. Tern loads only its own program, so it
    # links a copy without them, in which each is empty.
    find_library(TERN_XDP_ARCHIVE libxdp.a REQUIRED)
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${TERN_XDP_ARCHIVE})
    set(archive ${CMAKE_BINARY_DIR}/libxdp_without_programs.a)
    file(COPY_FILE ${TERN_XDP_ARCHIVE} ${archive})
    execute_process(COMMAND ${CMAKE_AR} t ${archive} OUTPUT_VARIABLE members COMMAND_ERROR_IS_FATAL ANY)
    string(REGEX MATCHALL "[^\n]+\\.embed\\.o" programs "${members}")
    execute_process(COMMAND ${CMAKE_AR} d ${archive} ${programs} COMMAND_ERROR_IS_FATAL ANY)
    string(REPLACE -lxdp ${archive} static_libraries ${with_xdp})
    foreach(program IN LISTS programs)
        string(REPLACE .embed "" program ${program})
        string(MAKE_C_IDENTIFIER _binary_${program} symbol)
        string(APPEND static_libraries ,--defsym=${symbol}_start=_end,--defsym=${symbol}_end=_end)
    endforeach()
endif()
