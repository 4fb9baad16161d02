# Builds for the processor RQLITE_ARCHITECTURE, amd64 or arm64, with what packaging/toolchain has fetched.
# No header and no library comes from this machine, only GCC itself.
list(APPEND CMAKE_TRY_COMPILE_PLATFORM_VARIABLES RQLITE_ARCHITECTURE)
set(CMAKE_SYSTEM_NAME Linux)
if(RQLITE_ARCHITECTURE STREQUAL "amd64")
  set(CMAKE_SYSTEM_PROCESSOR x86_64)
elseif(RQLITE_ARCHITECTURE STREQUAL "arm64")
  set(CMAKE_SYSTEM_PROCESSOR aarch64)
else()
  message(FATAL_ERROR "RQLITE_ARCHITECTURE is '${RQLITE_ARCHITECTURE}', and must be amd64 or arm64")
endif()
set(CMAKE_LIBRARY_ARCHITECTURE ${CMAKE_SYSTEM_PROCESSOR}-linux-gnu)

get_filename_component(toolchains ${CMAKE_CURRENT_LIST_DIR}/../build/toolchain ABSOLUTE)
set(RQLITE_TOOLCHAIN ${toolchains}/${RQLITE_ARCHITECTURE})
set(CARGO ${toolchains}/conda/bin/cargo CACHE FILEPATH "")
set(RQLITE_RUST_TARGET ${CMAKE_SYSTEM_PROCESSOR}-unknown-linux-gnu)

# The GCC of Debian 12, whose C++ library is used.
set(CMAKE_C_COMPILER /usr/bin/${CMAKE_LIBRARY_ARCHITECTURE}-gcc-12)
set(CMAKE_CXX_COMPILER /usr/bin/${CMAKE_LIBRARY_ARCHITECTURE}-g++-12)
set(CMAKE_SYSROOT ${RQLITE_TOOLCHAIN}/debian)

# A cross compiler looks into its own C library first, in spite of --sysroot.
execute_process(COMMAND ${CMAKE_C_COMPILER} -print-file-name=include
  OUTPUT_VARIABLE own_headers OUTPUT_STRIP_TRAILING_WHITESPACE)
set(headers ${CMAKE_SYSROOT}/usr/include)
set(c_headers "-isystem ${own_headers} -isystem ${headers}/${CMAKE_LIBRARY_ARCHITECTURE} -isystem ${headers}")
set(CMAKE_C_FLAGS_INIT "-nostdinc ${c_headers}")
set(CMAKE_CXX_FLAGS_INIT
  "-nostdinc -isystem ${headers}/c++/12 -isystem ${headers}/${CMAKE_LIBRARY_ARCHITECTURE}/c++/12 ${c_headers}")

set(CMAKE_FIND_ROOT_PATH_MODE_PROGRAM NEVER)
set(CMAKE_FIND_ROOT_PATH_MODE_LIBRARY ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_INCLUDE ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_PACKAGE ONLY)
set(ENV{PKG_CONFIG_SYSROOT_DIR} ${CMAKE_SYSROOT})
set(ENV{PKG_CONFIG_PATH} "")
set(ENV{PKG_CONFIG_LIBDIR}
  ${CMAKE_SYSROOT}/usr/lib/${CMAKE_LIBRARY_ARCHITECTURE}/pkgconfig:${CMAKE_SYSROOT}/usr/share/pkgconfig)
