# Builds for the processor RQLITE_ARCHITECTURE, amd64 or arm64, with what packaging/toolchain has fetched.
# No header and no library comes from this machine, except for Rust's standard library.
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
set(RQLITE_RUST_TARGET ${CMAKE_SYSTEM_PROCESSOR}-unknown-linux-gnu)

set(target ${CMAKE_SYSTEM_PROCESSOR}-conda-linux-gnu)
set(CMAKE_C_COMPILER ${RQLITE_TOOLCHAIN}/conda/bin/${target}-gcc)
set(CMAKE_CXX_COMPILER ${RQLITE_TOOLCHAIN}/conda/bin/${target}-g++)
set(CMAKE_SYSROOT ${RQLITE_TOOLCHAIN}/debian)

# This GCC may not know Debian's folders for one processor. Those for the linker come last, so that a program
# can name another glibc before them.
set(libraries ${CMAKE_SYSROOT}/usr/lib/${CMAKE_LIBRARY_ARCHITECTURE})
foreach(language C CXX)
  set(CMAKE_${language}_FLAGS_INIT "-idirafter ${CMAKE_SYSROOT}/usr/include/${CMAKE_LIBRARY_ARCHITECTURE}")
  set(CMAKE_${language}_STANDARD_LIBRARIES_INIT "-B${libraries} -L${libraries} -Wl,-rpath-link,${libraries}")
endforeach()

set(CMAKE_FIND_ROOT_PATH_MODE_PROGRAM NEVER)
set(CMAKE_FIND_ROOT_PATH_MODE_LIBRARY ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_INCLUDE ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_PACKAGE ONLY)
set(ENV{PKG_CONFIG_SYSROOT_DIR} ${CMAKE_SYSROOT})
set(ENV{PKG_CONFIG_PATH} "")
set(ENV{PKG_CONFIG_LIBDIR}
  ${CMAKE_SYSROOT}/usr/lib/${CMAKE_LIBRARY_ARCHITECTURE}/pkgconfig:${CMAKE_SYSROOT}/usr/share/pkgconfig)
