# Chooses the compilers, unless a preset, a toolchain file or the variables CC and CXX do. Include it before
# project(). Clang comes first, because only its build uses precompiled headers.
set(CLANG_VERSION_MIN 19)
set(GCC_VERSION_MIN 12)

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

# choose_compiler(<language> <variable of the environment> <program>...)
#
# Each program may also have its version in its name. The oldest of those is closest to what CI tests.
function(choose_compiler language variable)
  if(CMAKE_${language}_COMPILER OR CMAKE_TOOLCHAIN_FILE OR DEFINED ENV{${variable}})
    return()
  endif()
  foreach(program IN LISTS ARGN)
    list(APPEND names ${program})
    foreach(version RANGE ${GCC_VERSION_MIN} 40)
      list(APPEND names ${program}-${version})
    endforeach()
  endforeach()
  find_program(compiler NAMES ${names} VALIDATOR compiler_is_new_enough NO_CACHE)
  if(NOT compiler)
    message(FATAL_ERROR "scripts/setup installs one with apt.\n"
      "  missing: a compiler for C and C++: Clang ${CLANG_VERSION_MIN} or GCC ${GCC_VERSION_MIN}")
  endif()
  set(CMAKE_${language}_COMPILER ${compiler} CACHE FILEPATH "The compiler for ${language}")
endfunction()

choose_compiler(CXX CXX clang++ g++)
choose_compiler(C CC gcc clang)
