# What shortens a build of everything: the compiler cache, unity files and precompiled headers.

# With a profile no two builds are equal.
find_program(CCACHE ccache)
if(CCACHE AND NOT RQLITE_PROFILE)
  set(CMAKE_C_COMPILER_LAUNCHER ${CMAKE_COMMAND} -E env
    # Paths count from here, so that clones of the project share what they compiled.
    CCACHE_BASEDIR=${CMAKE_SOURCE_DIR} CCACHE_NOHASHDIR=1
    # The compiler lists the headers that it has read, so ccache need not run the preprocessor.
    CCACHE_DEPEND=1
    CCACHE_SLOPPINESS=pch_defines,time_macros CCACHE_PCH_EXTSUM=1
    ${CCACHE})
  set(CMAKE_CXX_COMPILER_LAUNCHER ${CMAKE_C_COMPILER_LAUNCHER})
endif()

# Only the database of dpkg tells below when a library has been upgraded.
if(NOT CMAKE_CXX_COMPILER_ID STREQUAL "Clang" OR NOT EXISTS /var/lib/dpkg/status)
  set(RQLITE_PRECOMPILE OFF)
endif()
if(RQLITE_PRECOMPILE)
  # CMake would mark our headers as system headers. Clang would then hide their warnings, and would miss an
  # edit during a build, so that ccache stored stale objects under the new content.
  set(CMAKE_PCH_PROLOGUE "")
  # CMake would also name the header's source, by an absolute path that ccache does not make relative.
  set(CMAKE_CXX_COMPILE_OPTIONS_USE_PCH -Xclang -include-pch -Xclang <PCH_FILE>)
endif()

# add_joined_sources(<target> <source>...)
#
# Adds the sources, up to RQLITE_UNITY of them in each unity file. CMake's own unity files contain absolute
# paths, so the compiler cache would not recognize them in another clone.
function(add_joined_sources target)
  set(includes "")
  foreach(source IN LISTS ARGN)
    get_source_file_property(is_alone ${source} SKIP_UNITY_BUILD_INCLUSION)
    if(is_alone OR NOT RQLITE_UNITY)
      target_sources(${target} PRIVATE ${source})
    else()
      file(RELATIVE_PATH name ${CMAKE_BINARY_DIR}/unity ${source})
      list(APPEND includes "#include \"${name}\"\n")
    endif()
  endforeach()
  set(number 0)
  while(includes)
    list(SUBLIST includes 0 ${RQLITE_UNITY} joined)
    list(REMOVE_ITEM includes ${joined})
    list(JOIN joined "" content)
    math(EXPR number "${number} + 1")
    set(unity ${CMAKE_BINARY_DIR}/unity/${target}_${number}.cc)
    file(CONFIGURE OUTPUT ${unity} CONTENT "${content}" @ONLY)
    target_sources(${target} PRIVATE ${unity})
  endwhile()
endfunction()

# add_precompiled_header(<name> <header in this folder> [<option>...])
#
# Makes the target <name> for use_precompiled_header(). Clang refuses a header that was precompiled with
# other options, so the options of optimization belong to this target.
function(add_precompiled_header name header)
  set(empty ${CMAKE_BINARY_DIR}/unity/empty.cc)
  file(CONFIGURE OUTPUT ${empty} CONTENT "")
  add_library(${name} OBJECT EXCLUDE_FROM_ALL ${empty})
  target_compile_options(${name} PRIVATE ${ARGN})
  target_include_directories(${name} PRIVATE ${CMAKE_SOURCE_DIR}/src ${CMAKE_SOURCE_DIR}/cmake)
  target_include_directories(${name} SYSTEM PRIVATE ${PROTOZERO_INCLUDE_DIR})
  target_link_libraries(${name} PRIVATE fmt::fmt simdjson::simdjson)
  target_precompile_headers(${name} PRIVATE "\"${header}\"")
  set_target_properties(${name} PROPERTIES RQLITE_OPTIONS "${ARGN}")
  set(folder ${CMAKE_BINARY_DIR}/CMakeFiles/${name}.dir)

  # An upgraded package keeps the old dates of its headers. Ninja misses that change, but Clang refuses it.
  if(EXISTS /var/lib/dpkg/status)
    set_source_files_properties(${folder}/cmake_pch.hxx.cxx PROPERTIES OBJECT_DEPENDS /var/lib/dpkg/status)
  endif()

  # The result names the files of this clone, so each clone compiles its own, and ccache hashes this constant
  # in its place. That is safe because the compiler lists the headers in it for each source that uses it.
  set_target_properties(${name} PROPERTIES CXX_COMPILER_LAUNCHER "")
  file(CONFIGURE OUTPUT ${folder}/cmake_pch.hxx.pch.sum CONTENT ${name})
endfunction()

# use_precompiled_header(<target> <name>)
#
# Compiles the target with the options of that header, and with the header itself if the preset asks for it.
function(use_precompiled_header target name)
  get_target_property(options ${name} RQLITE_OPTIONS)
  target_compile_options(${target} PRIVATE ${options})
  if(RQLITE_PRECOMPILE)
    target_include_directories(${target} PRIVATE ${CMAKE_SOURCE_DIR}/cmake)
    target_precompile_headers(${target} REUSE_FROM ${name})
  endif()
endfunction()
