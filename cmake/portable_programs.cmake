# With cmake/package_toolchain.cmake, the objects of each program are linked twice:
#
#   bin/<program>         needs glibc 2.28 or newer, and no other library
#   bin/static/<program>  needs nothing; the target is <program>_static
#
# The linker's map of each is beside it, for packaging/bill-of-materials.
if(NOT RQLITE_TOOLCHAIN)
  return()
endif()

set(old_glibc ${RQLITE_TOOLCHAIN}/glibc)

foreach(name old_glibc no_modules own_locale system_certificates)
  add_library(${name} OBJECT packaging/portable/${name}.c)
endforeach()
target_compile_definitions(own_locale PRIVATE
  "CHARACTER_TYPES=\"${CMAKE_SYSROOT}/usr/lib/locale/C.utf8/LC_CTYPE\"")
target_link_options(no_modules INTERFACE LINKER:--wrap=iconv_open)
target_link_options(system_certificates INTERFACE LINKER:--wrap=X509_get_default_cert_file)

# GCC's libraries refer to the functions for threads weakly. A static program would lack those that nothing else
# calls, and crash when it needs one.
execute_process(COMMAND ${CMAKE_CXX_COMPILER} -print-file-name=libstdc++.a
  OUTPUT_VARIABLE cxx_library OUTPUT_STRIP_TRAILING_WHITESPACE)
cmake_path(REPLACE_FILENAME cxx_library libgcc_eh.a OUTPUT_VARIABLE unwinder)
execute_process(COMMAND ${CMAKE_NM} --undefined-only ${cxx_library} ${unwinder} OUTPUT_VARIABLE symbols
  ERROR_QUIET COMMAND_ERROR_IS_FATAL ANY)
string(REGEX MATCHALL " w (_*pthread_|sched_|__cxa_thread_)[a-z_]+" weak_functions "${symbols}")
list(TRANSFORM weak_functions REPLACE "^ w " "LINKER:--undefined=")

foreach(program IN LISTS programs)
  get_target_property(main ${program} SOURCES)
  get_target_property(room ${program} LINK_LIBRARIES)
  add_executable(${program}_static ${main})
  set_target_properties(${program}_static PROPERTIES
    OUTPUT_NAME ${program} RUNTIME_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/static
    LINK_SEARCH_START_STATIC ON LINK_SEARCH_END_STATIC ON)
  # CMake takes some of the static libraries for the shared ones that they replace.
  set_target_properties(${program} ${program}_static PROPERTIES SKIP_BUILD_RPATH ON)
  target_link_libraries(${program}_static PRIVATE ${room} no_modules system_certificates)
  # In place of the other options: after -static-libstdc++, GCC goes back to shared libraries.
  set_property(TARGET ${program}_static PROPERTY LINK_OPTIONS
    ${RQLITE_PROFILE_OPTIONS} -static-pie ${weak_functions} LINKER:-Map=bin/static/${program}.map)
  add_dependencies(programs ${program}_static)

  # The linker finds glibc 2.28 first. That version has libresolv, libpthread, libdl and librt as separate files.
  target_link_options(${program} PRIVATE --sysroot=${old_glibc} -B${old_glibc}/usr/lib64
    -L${old_glibc}/usr/lib64 LINKER:-Map=bin/${program}.map)
  target_link_libraries(${program} PRIVATE old_glibc system_certificates -lresolv -lpthread -ldl -lrt)
endforeach()
target_link_libraries(rqlite_static PRIVATE own_locale)
