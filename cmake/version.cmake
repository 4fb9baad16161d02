# What the programs say about their build.

set(RQLITE_VERSION "10" CACHE STRING "Version of rqlite that the programs report: clients check it")
set(RQLITE_RELEASE "" CACHE STRING "Our own version; empty: a build before the next release")

# set_version_of(<source>...)
function(set_version_of)
  set(release ${RQLITE_RELEASE})
  if(NOT release)
    set(release ${PROJECT_VERSION}~dev)
  endif()
  set(commit unknown)
  execute_process(COMMAND git rev-parse --path-format=absolute --git-path logs/HEAD --short=12 HEAD
    WORKING_DIRECTORY ${CMAKE_SOURCE_DIR} RESULT_VARIABLE failed OUTPUT_VARIABLE lines
    OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
  if(NOT failed AND EXISTS ${CMAKE_SOURCE_DIR}/.git)
    string(REPLACE "\n" ";" lines "${lines}")
    list(POP_FRONT lines reflog commit)
    if(EXISTS ${reflog})
      set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${reflog})
    endif()
  endif()
  set(definitions RQLITE_VERSION="${RQLITE_VERSION}" RQLITE_RELEASE="${release}" RQLITE_COMMIT="${commit}"
    RQLITE_BUILD_TIME="${RQLITE_BUILD_TIME}")
  # Alone, so that a new commit costs only their compilation.
  set_source_files_properties(${ARGN} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON
    COMPILE_DEFINITIONS "${definitions}")
endfunction()
