add_custom_target(unit_tests)

# Their tests start no thread, so the thread sanitizer leaves them out. tests/house checks that.
set(RQLITE_TESTS_WITHOUT_THREADS command csv hrana http json output scrub shell snapshot sql)

# rqlite_test(<name> [<library>...])
#
# Makes of tests/<name>/*.cc the program <name>_test, which `ctest` runs and the target unit_tests builds.
function(rqlite_test name)
  file(GLOB tests CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/tests/${name}/*.cc)
  if(NOT RQLITE_TESTS OR NOT tests)
    return()
  endif()
  add_executable(${name}_test ${tests} ${CMAKE_SOURCE_DIR}/tests/fakes/time_limit.cc)
  # To optimise tests takes longer than to run them once as they are.
  if(NOT RQLITE_FAST_TESTS)
    target_compile_options(${name}_test PRIVATE $<$<CONFIG:RelWithDebInfo>:-O0>)
  endif()
  target_include_directories(${name}_test PRIVATE ${CMAKE_SOURCE_DIR}/tests)
  target_link_libraries(${name}_test PRIVATE ${ARGN} fakes GTest::gtest GTest::gmock GTest::gtest_main)
  if(RQLITE_SANITIZE STREQUAL "thread" AND name IN_LIST RQLITE_TESTS_WITHOUT_THREADS)
    return()
  endif()
  add_test(NAME ${name}_test COMMAND ${name}_test)
  add_dependencies(unit_tests ${name}_test)
  set_tests_properties(${name}_test PROPERTIES TIMEOUT 900)
endfunction()

# rqlite_room(<name> [ROOMS <room>...] [LIBRARIES <target>...])
#
# Makes the library room_<name> of src/<name>, and its test. ROOMS are the rooms it may include; a test holds the
# #include lines against ARCHITECTURE.md.
function(rqlite_room name)
  cmake_parse_arguments(ROOM "" "" "ROOMS;LIBRARIES" ${ARGN})
  file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/src/${name}/*.cc)
  list(FILTER sources EXCLUDE REGEX "/main\\.cc$")
  list(TRANSFORM ROOM_ROOMS PREPEND room_)
  add_library(room_${name} STATIC ${sources})
  target_include_directories(room_${name} PUBLIC ${CMAKE_SOURCE_DIR}/src)
  target_include_directories(room_${name} SYSTEM PUBLIC ${PROTOZERO_INCLUDE_DIR})
  target_link_libraries(room_${name} PUBLIC ${ROOM_ROOMS} ${ROOM_LIBRARIES})

  rqlite_test(${name} room_${name})
endfunction()
