add_custom_target(all_tests)

# Few tests of these modules start a thread, so the thread sanitizer gets only the test files that match
# RQLITE_STARTS_THREADS. tests/repository checks that their fixtures start none.
set(RQLITE_TESTS_WITH_FEW_THREADS age command csv dedup execution hrana http json monitoring output raft results
  scrub shell simulation snapshot sql sqlite)
set(RQLITE_STARTS_THREADS "std::(j?thread|async)|Thread|Worker|ReaderPool|WriteQueue|Server::listen|Store::open")

# Each read or write runs through these modules.
set(RQLITE_HOT_MODULES base command execution history http json net queue raft replica requests results sqlite)
set(RQLITE_HOT_OPTIONS -fno-plt)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # GCC stops inlining in a file once that has grown by 40 %, and then calls even the smallest functions of
  # std::string. Without that limit, compiling takes 15 % longer.
  list(APPEND RQLITE_HOT_OPTIONS --param=inline-unit-growth=200)
elseif(CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
  # See SQLite's CMakeLists.txt.
  list(APPEND RQLITE_HOT_OPTIONS -mbranches-within-32B-boundaries)
endif()

# Requests do not pass through these modules, or spend their time in libraries there. Unless
# RQLITE_OPTIMIZE_ALL is set, they are compiled without optimization, which takes a third of the time.
set(RQLITE_COLD_MODULES age archive backup bootstrap curl discovery history_tool jobs membership monitoring
  otlp restore rqlited scrub shell terminal undo)

add_precompiled_header(optimized precompiled.h)
add_precompiled_header(unoptimized precompiled.h -O0)
if(RQLITE_TESTS)
  # To optimize tests takes longer than to run them once as they are.
  if(RQLITE_FAST_TESTS)
    add_precompiled_header(for_tests precompiled_tests.h)
  else()
    add_precompiled_header(for_tests precompiled_tests.h -O0)
  endif()
  target_link_libraries(for_tests PRIVATE GTest::gtest GTest::gmock)
endif()

# There are about 70 programs with tests, and the usual linker takes seconds for each.
find_program(MOLD mold)
if(MOLD)
  set(RQLITE_TEST_LINK_OPTIONS -fuse-ld=mold)
endif()

# Removes the test files that start no thread from the list in a variable.
function(keep_tests_with_threads variable)
  foreach(file IN LISTS ${variable})
    file(STRINGS ${file} starts REGEX "${RQLITE_STARTS_THREADS}")
    if(file MATCHES "_test\\.cc$" AND NOT starts)
      list(REMOVE_ITEM ${variable} ${file})
    endif()
  endforeach()
  set(${variable} ${${variable}} PARENT_SCOPE)
endfunction()

# add_module_test(<module> <program> [<argument>...])
#
# Makes the program one of the module's tests: the targets <module>_tests and all_tests build it, and it has
# the labels <module> and `all` for ctest.
function(add_module_test module program)
  add_test(NAME ${program} COMMAND ${program} ${ARGN})
  set_tests_properties(${program} PROPERTIES LABELS "all;${module}" TIMEOUT 900)
  add_dependencies(${module}_tests ${program})
  add_dependencies(all_tests ${program})
endfunction()

# rqlite_test(<name> [<library>...])
#
# Makes of tests/unit/<name>/*.cc the program <name>_test.
function(rqlite_test name)
  add_custom_target(${name}_tests)
  file(GLOB tests CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/tests/unit/${name}/*.cc)
  if(NOT RQLITE_TESTS OR NOT tests)
    return()
  endif()
  if(RQLITE_SANITIZE STREQUAL "thread" AND name IN_LIST RQLITE_TESTS_WITH_FEW_THREADS)
    keep_tests_with_threads(tests)
  endif()
  add_executable(${name}_test)
  add_joined_sources(${name}_test ${tests})
  use_precompiled_header(${name}_test for_tests)
  target_link_options(${name}_test PRIVATE ${RQLITE_TEST_LINK_OPTIONS})
  target_include_directories(${name}_test PRIVATE ${CMAKE_SOURCE_DIR}/tests/unit)
  target_link_libraries(${name}_test PRIVATE ${ARGN} fakes time_limit GTest::gtest GTest::gmock GTest::gtest_main)
  if(tests MATCHES "_test\\.cc")
    add_module_test(${name} ${name}_test)
  endif()
endfunction()

# Gives a target the optimization and the precompiled header of a module.
function(compile_as_module target name)
  if(name IN_LIST RQLITE_COLD_MODULES AND NOT RQLITE_OPTIMIZE_ALL)
    use_precompiled_header(${target} unoptimized)
  else()
    use_precompiled_header(${target} optimized)
  endif()
endfunction()

# rqlite_module(<layer>/<name> [USES <name>...] [LIBRARIES <target>...])
#
# Makes the library module_<name> of src/<layer>/<name>, and its test.
function(rqlite_module folder)
  cmake_parse_arguments(ARG "" "" "USES;LIBRARIES" ${ARGN})
  cmake_path(GET folder FILENAME name)
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/src/${folder}/*.cc)
  list(FILTER sources EXCLUDE REGEX "/main\\.cc$")
  list(TRANSFORM ARG_USES PREPEND module_)
  add_library(module_${name} STATIC)
  add_joined_sources(module_${name} ${sources})
  compile_as_module(module_${name} ${name})
  if(NOT name IN_LIST RQLITE_COLD_MODULES AND NOT folder MATCHES "^tools/")
    set_property(GLOBAL APPEND PROPERTY RQLITE_OPTIMIZED_OBJECTS $<TARGET_OBJECTS:module_${name}>)
  endif()
  target_include_directories(module_${name} PUBLIC ${CMAKE_SOURCE_DIR}/src)
  target_include_directories(module_${name} SYSTEM PUBLIC ${PROTOZERO_INCLUDE_DIR})
  target_link_libraries(module_${name} PUBLIC ${ARG_USES} ${ARG_LIBRARIES})
  if(name IN_LIST RQLITE_HOT_MODULES)
    target_compile_options(module_${name} PRIVATE "$<$<CONFIG:RelWithDebInfo>:${RQLITE_HOT_OPTIONS}>")
  endif()

  rqlite_test(${name} module_${name})
endfunction()

# rqlite_program(<program> <folder of its module>)
#
# Makes the program of the folder's main.cc, which is also the target <program>_main.
function(rqlite_program program folder)
  cmake_path(GET folder FILENAME name)
  add_library(${program}_main OBJECT src/${folder}/main.cc)
  target_link_libraries(${program}_main PRIVATE module_${name})
  compile_as_module(${program}_main ${name})
  add_executable(${program} $<TARGET_OBJECTS:${program}_main>)
  target_link_libraries(${program} PRIVATE module_${name})
endfunction()

# Each object has its own copies of the templates and inline functions that it calls, and the linker keeps
# the first. Without this order, the server's optimized modules would call the unoptimized copies.
function(link_optimized_code_first program)
  if(RQLITE_OPTIMIZE_ALL)
    return()
  endif()
  get_property(objects GLOBAL PROPERTY RQLITE_OPTIMIZED_OBJECTS)
  get_target_property(main ${program} SOURCES)
  set_target_properties(${program} PROPERTIES SOURCES "${objects};${main}")
endfunction()
