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
    set(static_libraries ${with_xdp})
endif()
