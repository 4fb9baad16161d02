add_custom_target(unit_tests)

# Few tests of these modules start a thread, so the thread sanitizer gets only the test files that match
# RQLITE_STARTS_THREADS. tests/house checks that their fixtures start none.
set(RQLITE_TESTS_WITH_FEW_THREADS age command csv dedup execution hrana http json monitoring output raft results
  scrub shell simulation snapshot sql sqlite)
set(RQLITE_STARTS_THREADS "std::(j?thread|async)|Thread|Worker|ReaderPool|WriteQueue|Server::listen|Store::open")

# Each read or write runs through these modules. GCC stops inlining in a file once that has grown by 40 %, and
# then calls even the smallest functions of std::string. Without that limit, compiling takes 15 % longer.
set(RQLITE_HOT_MODULES base command execution history http json net queue raft replica requests results sqlite)
set(RQLITE_HOT_OPTIONS -fno-plt --param=inline-unit-growth=200)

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

# rqlite_test(<name> [<library>...])
#
# Makes of tests/unit/<name>/*.cc the program <name>_test, which `ctest` runs and the target unit_tests builds.
function(rqlite_test name)
  file(GLOB tests CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/tests/unit/${name}/*.cc)
  if(NOT RQLITE_TESTS OR NOT tests)
    return()
  endif()
  if(RQLITE_SANITIZE STREQUAL "thread" AND name IN_LIST RQLITE_TESTS_WITH_FEW_THREADS)
    keep_tests_with_threads(tests)
  endif()
  add_executable(${name}_test ${tests} ${CMAKE_SOURCE_DIR}/tests/unit/fakes/time_limit.cc)
  # To optimise tests takes longer than to run them once as they are.
  if(NOT RQLITE_FAST_TESTS)
    target_compile_options(${name}_test PRIVATE $<$<CONFIG:RelWithDebInfo>:-O0>)
  endif()
  target_link_options(${name}_test PRIVATE ${RQLITE_TEST_LINK_OPTIONS})
  target_include_directories(${name}_test PRIVATE ${CMAKE_SOURCE_DIR}/tests/unit)
  target_link_libraries(${name}_test PRIVATE ${ARGN} fakes GTest::gtest GTest::gmock GTest::gtest_main)
  if(NOT tests MATCHES "_test\\.cc")
    return()
  endif()
  add_test(NAME ${name}_test COMMAND ${name}_test)
  add_dependencies(unit_tests ${name}_test)
  set_tests_properties(${name}_test PROPERTIES TIMEOUT 900)
endfunction()

# rqlite_module(<layer>/<name> [USES <name>...] [LIBRARIES <target>...])
#
# Makes the library module_<name> of src/<layer>/<name>, and its test.
function(rqlite_module folder)
  cmake_parse_arguments(ARG "" "" "USES;LIBRARIES" ${ARGN})
  cmake_path(GET folder FILENAME name)
  file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/src/${folder}/*.cc)
  list(FILTER sources EXCLUDE REGEX "/main\\.cc$")
  list(TRANSFORM ARG_USES PREPEND module_)
  add_library(module_${name} STATIC ${sources})
  target_include_directories(module_${name} PUBLIC ${CMAKE_SOURCE_DIR}/src)
  target_include_directories(module_${name} SYSTEM PUBLIC ${PROTOZERO_INCLUDE_DIR})
  target_link_libraries(module_${name} PUBLIC ${ARG_USES} ${ARG_LIBRARIES})
  if(name IN_LIST RQLITE_HOT_MODULES AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    target_compile_options(module_${name} PRIVATE "$<$<CONFIG:RelWithDebInfo>:${RQLITE_HOT_OPTIONS}>")
  endif()

  rqlite_test(${name} module_${name})
endfunction()
