# With RQLITE_STATIC_LIBRARIES, the libraries that dependencies.cmake found are linked statically, and
# so are the C++ runtime and what these libraries use. Sources compile as without it.
if(NOT RQLITE_STATIC_LIBRARIES)
  return()
endif()

# packaging/static-libraries has made these.
foreach(target fmt::fmt spdlog::spdlog simdjson::simdjson CURL::libcurl)
  string(REGEX REPLACE ".*::(lib)?" "" name ${target})
  get_target_property(configurations ${target} IMPORTED_CONFIGURATIONS)
  foreach(configuration ${configurations})
    set_target_properties(${target} PROPERTIES
      IMPORTED_LOCATION_${configuration} ${RQLITE_STATIC_LIBRARIES}/lib${name}.a)
  endforeach()
  set_target_properties(${target} PROPERTIES IMPORTED_LOCATION ${RQLITE_STATIC_LIBRARIES}/lib${name}.a)
endforeach()
# CMake has put the shared library here, too.
set_target_properties(CURL::libcurl PROPERTIES INTERFACE_LINK_LIBRARIES "")

# The static library lies beside the shared one.
function(use_static_library target property)
  get_target_property(libraries ${target} ${property})
  if(NOT libraries)
    return()
  endif()
  string(REGEX REPLACE "\\.so(;|$)" ".a\\1" libraries "${libraries}")
  set_target_properties(${target} PROPERTIES ${property} "${libraries}")
endfunction()
foreach(target XCRYPT XXHASH ZSTD ARCHIVE EDIT PCRE2)
  use_static_library(PkgConfig::${target} INTERFACE_LINK_LIBRARIES)
endforeach()
foreach(target OpenSSL::SSL OpenSSL::Crypto ZLIB::ZLIB)
  use_static_library(${target} IMPORTED_LOCATION)
  use_static_library(${target} IMPORTED_LOCATION_RELEASE)
endforeach()

# What these libraries use. By the names of the files, because CMake orders options such as -Bstatic anew.
function(add_static_libraries target)
  list(TRANSFORM ARGN REPLACE "^[a-z0-9]+$" "-l:lib\\0.a")
  set_property(TARGET ${target} APPEND PROPERTY INTERFACE_LINK_LIBRARIES ${ARGN})
endfunction()
add_static_libraries(PkgConfig::ARCHIVE nettle lzma bz2 zstd z)
add_static_libraries(PkgConfig::EDIT tinfo bsd md)
add_static_libraries(CURL::libcurl nghttp2 OpenSSL::SSL OpenSSL::Crypto ZLIB::ZLIB)

add_link_options(-static-libstdc++ -static-libgcc)
