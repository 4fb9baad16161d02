# The libraries that packaging/static-libraries builds. SOURCES is the folder with their sources.
cmake_minimum_required(VERSION 4.4)
project(static_libraries LANGUAGES C CXX)

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
add_compile_options(-O2 -g1 -DNDEBUG -ffile-prefix-map=${SOURCES}/=)

add_library(fmt STATIC ${SOURCES}/fmtlib/src/format.cc ${SOURCES}/fmtlib/src/os.cc)
target_compile_definitions(fmt PRIVATE FMT_SHARED)

file(GLOB sources ${SOURCES}/spdlog/src/*.cpp)
add_library(spdlog STATIC ${sources})
target_compile_definitions(spdlog PRIVATE SPDLOG_COMPILED_LIB SPDLOG_FMT_EXTERNAL)

add_library(simdjson STATIC ${SOURCES}/simdjson/src/simdjson.cpp)
target_include_directories(simdjson PRIVATE ${SOURCES}/simdjson/include ${SOURCES}/simdjson/src)

# HTTP only. The program finds the system's CAs when it runs, or OpenSSL does.
foreach(option BUILD_CURL_EXE BUILD_SHARED_LIBS BUILD_TESTING CURL_BROTLI CURL_ZSTD CURL_USE_GSSAPI
        CURL_USE_LIBPSL CURL_USE_LIBSSH CURL_USE_LIBSSH2 USE_LIBIDN2 ENABLE_MANUAL)
  set(${option} OFF CACHE BOOL "")
endforeach()
foreach(option HTTP_ONLY CURL_USE_OPENSSL USE_NGHTTP2 CURL_ZLIB CURL_CA_FALLBACK)
  set(${option} ON CACHE BOOL "")
endforeach()
set(CURL_CA_BUNDLE none CACHE STRING "")
set(CURL_CA_PATH none CACHE STRING "")
# curl would find this out by running a program, and otherwise use select(), which fails with many files.
set(HAVE_POLL_FINE ON CACHE BOOL "")
set(CMAKE_POLICY_VERSION_MINIMUM 3.10)  # this curl names a CMake that is no longer supported
add_subdirectory(${SOURCES}/curl curl)
