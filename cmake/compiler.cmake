# Chooses the compilers, unless a preset, a toolchain file or the variables CC and CXX do. Include it before
# project(). Clang comes first for C++, because only its build uses precompiled headers. GCC is always needed:
# Clang takes its C++ library.
set(CLANG_VERSION_MIN 22)
set(GCC_VERSION_MIN 16)
if(CMAKE_TOOLCHAIN_FILE)
  return()
endif()

function(compiler_is_new_enough result candidate)
  execute_process(COMMAND ${candidate} --version OUTPUT_VARIABLE about ERROR_QUIET)
  execute_process(COMMAND ${candidate} -dumpversion OUTPUT_VARIABLE version ERROR_QUIET)
  set(least ${GCC_VERSION_MIN})
  if(about MATCHES "clang")
    set(least ${CLANG_VERSION_MIN})
  endif()
  if(NOT version MATCHES "^([0-9]+)" OR CMAKE_MATCH_1 LESS least)
    set(${result} FALSE PARENT_SCOPE)
  endif()
endfunction()

# find_compiler(<program>...)
#
# Sets `compiler`. Each program may also have its version in its name. The oldest of those is closest to what
# CI tests.
function(find_compiler)
  foreach(program IN LISTS ARGN)
    list(APPEND names ${program})
    foreach(version RANGE ${GCC_VERSION_MIN} 40)
      list(APPEND names ${program}-${version})
    endforeach()
  endforeach()
  find_program(compiler NAMES ${names} VALIDATOR compiler_is_new_enough NO_CACHE)
  if(NOT compiler)
    message(FATAL_ERROR "scripts/install-toolchain installs one.\n  missing: GCC ${GCC_VERSION_MIN}, for C and C++")
  endif()
  return(PROPAGATE compiler)
endfunction()

# choose_compiler(<language> <variable of the environment> <program>...)
function(choose_compiler language variable)
  if(NOT CMAKE_${language}_COMPILER AND NOT DEFINED ENV{${variable}})
    find_compiler(${ARGN})
    set(CMAKE_${language}_COMPILER ${compiler} CACHE FILEPATH "The compiler for ${language}")
  endif()
endfunction()

choose_compiler(CXX CXX clang++ g++)
choose_compiler(C CC gcc)

# By itself, Clang finds only a GCC in /usr, which may be an older one.
block(PROPAGATE CMAKE_CXX_FLAGS_INIT)
  if(CMAKE_CXX_COMPILER MATCHES "clang" OR (NOT CMAKE_CXX_COMPILER AND "$ENV{CXX}" MATCHES "clang"))
    find_compiler(g++)
    execute_process(COMMAND ${compiler} -print-libgcc-file-name OUTPUT_VARIABLE libgcc)
    cmake_path(GET libgcc PARENT_PATH folder)
    file(REAL_PATH ${folder} folder)
    set(CMAKE_CXX_FLAGS_INIT --gcc-install-dir=${folder})
  endif()
endblock()
