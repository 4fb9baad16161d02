# SQLite is a part of the program: all members of a cluster must compute with the same version and the
# same options. Its source is in a crate that Cargo.toml pins here; RQLITE_SQLITE_AMALGAMATION names the
# folder of another one.
execute_process(
  COMMAND ${CMAKE_COMMAND} -E env RUSTC=${RUSTC} ${CARGO} metadata --format-version 1 --locked --offline
  WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}
  OUTPUT_VARIABLE metadata ERROR_VARIABLE error)
function(find_crate variable name)
  if(NOT metadata MATCHES "\"manifest_path\":\"([^\"]*/${name}-[^\"/]*)/Cargo.toml\"")
    message(FATAL_ERROR "The source of ${name} is not here, scripts/setup fetches it. Cargo says: ${error}")
  endif()
  set(${variable} ${CMAKE_MATCH_1} PARENT_SCOPE)
endfunction()
find_crate(sqlite_crate libsqlite3-sys)
find_crate(math_crate core-math-sys)
set(folder ${sqlite_crate}/sqlite3)
if(RQLITE_SQLITE_AMALGAMATION)
  set(folder ${RQLITE_SQLITE_AMALGAMATION})
endif()

# The system's mathematical functions give other last digits on another processor, or with another C
# library. Those of CORE-MATH are rounded correctly, so there is one result. The others that SQLite uses
# are exact everywhere.
foreach(name acos acosh asin asinh atan atan2 atanh cos cosh exp log log10 log2 pow sin sinh tan tanh)
  list(APPEND math_sources ${math_crate}/vendor/src/binary64/${name}/${name}.c)
  string(APPEND math_names "__typeof__(${name}) cr_${name};\n#define ${name} cr_${name}\n")
endforeach()

# Applies patches/ in the order of the names; see docs/internals/sqlite-patches.md. A hunk may move to other
# line numbers, as in another version of SQLite, but all of its lines must match.
find_program(PATCH patch)
if(NOT PATCH)
  message(FATAL_ERROR "The program patch is not here, scripts/setup installs it.")
endif()
file(GLOB patches CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/patches/*.patch)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${patches})
set(copy ${CMAKE_CURRENT_BINARY_DIR}/sqlite3.c)
file(READ ${folder}/sqlite3.c source)
file(WRITE ${copy} "${source}")
foreach(patch IN LISTS patches)
  # With --force, patch asks nothing, and never reverses a patch that seems to be applied already.
  execute_process(
    COMMAND ${PATCH} --unified --fuzz=0 --force --no-backup-if-mismatch --reject-file=- ${copy} ${patch}
    RESULT_VARIABLE failed OUTPUT_VARIABLE output ERROR_VARIABLE output)
  if(failed)
    message(FATAL_ERROR "${patch} does not apply to ${folder}/sqlite3.c:\n${output}")
  endif()
endforeach()
file(READ ${copy} source)

# Writes the file only if it differs, so configuring again compiles nothing.
file(CONFIGURE OUTPUT ${CMAKE_SOURCE_DIR}/build/sqlite/sqlite3_patched.c CONTENT "${math_names}${source}" @ONLY)

# SQLite's percentile functions, for added_functions.c. Its option for them would add them at all cluster levels.
string(FIND "${source}" "#if defined(SQLITE_ENABLE_PERCENTILE)" begin)
string(FIND "${source}" "/****** End of percentile family of functions ******/" end)
if(begin LESS 0 OR end LESS begin)
  message(FATAL_ERROR "${folder}/sqlite3.c has its percentile functions in another form.")
endif()
math(EXPR length "${end} - ${begin}")
string(SUBSTRING "${source}" ${begin} ${length} percentile)
string(REPLACE "defined(SQLITE_ENABLE_PERCENTILE)" "1" percentile "${percentile}")
file(CONFIGURE OUTPUT ${CMAKE_SOURCE_DIR}/build/sqlite/sqlite3_percentile.c CONTENT "${percentile}#endif\n" @ONLY)

# Unless SQLite is checked, all presets have the same compiler and flags here. The compiler cache then needs one
# object, tests run at a bearable speed, and the thread sanitizer does not report SQLite's unlocked reads of
# shared memory. -O3 and link-time optimisation make SQLite no faster, but slower to build.
set_directory_properties(PROPERTIES COMPILE_OPTIONS "" LINK_OPTIONS "")
foreach(type DEBUG RELEASE RELWITHDEBINFO MINSIZEREL)
  set(CMAKE_C_FLAGS_${type} "")
endforeach()
add_library(sqlite3_objects OBJECT sqlite.c ${math_sources})
set_target_properties(sqlite3_objects PROPERTIES POSITION_INDEPENDENT_CODE ON)
target_compile_options(sqlite3_objects PRIVATE
  ${RQLITE_PROFILE_OPTIONS} ${RQLITE_AS_ON_AMD64}
  -O2 -g1 -ffp-contract=off -fno-semantic-interposition -ffile-prefix-map=${CMAKE_SOURCE_DIR}/=)
set_source_files_properties(${math_sources} PROPERTIES COMPILE_OPTIONS -w)
if(CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64" AND CMAKE_C_COMPILER_ID STREQUAL "GNU")
  # Intel's Skylake family does not cache a decoded jump that touches a boundary of 32 bytes. Without this
  # option, the speed of a scan changes by several percent with the layout of the code.
  target_compile_options(sqlite3_objects PRIVATE -Wa,-mbranches-within-32B-boundaries)
endif()
target_include_directories(sqlite3_objects SYSTEM PRIVATE ${folder} ${CMAKE_SOURCE_DIR}/build/sqlite)
add_library(sqlite3 STATIC $<TARGET_OBJECTS:sqlite3_objects>)
target_include_directories(sqlite3 SYSTEM INTERFACE ${folder})
target_link_libraries(sqlite3 PUBLIC Threads::Threads ${CMAKE_DL_LIBS} m)
# For tests in Python, which are to have the same SQLite.
add_library(sqlite3_library SHARED EXCLUDE_FROM_ALL $<TARGET_OBJECTS:sqlite3_objects>)
set_target_properties(sqlite3_library PROPERTIES
  OUTPUT_NAME sqlite3 SOVERSION 0 LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/lib)
target_link_libraries(sqlite3_library PRIVATE Threads::Threads ${CMAKE_DL_LIBS} m)
# Extensions may call SQLite's functions by name, as they may those of a shared library.
target_link_options(sqlite3 INTERFACE "LINKER:--export-dynamic-symbol=sqlite3_*")

# Declares functions in sqlite3.h, too.
target_compile_definitions(sqlite3 INTERFACE SQLITE_ENABLE_COLUMN_METADATA SQLITE_ENABLE_PREUPDATE_HOOK)
target_compile_definitions(sqlite3_objects
  PRIVATE
    SQLITE_ENABLE_COLUMN_METADATA  # names of a result's tables: `qualify` in queries
    # What SQL may use. Programs rely on it, so nothing is ever taken away here.
    SQLITE_ENABLE_DBSTAT_VTAB
    SQLITE_ENABLE_FTS3
    SQLITE_ENABLE_FTS3_PARENTHESIS
    SQLITE_ENABLE_FTS4
    SQLITE_ENABLE_FTS5
    SQLITE_ENABLE_GEOPOLY
    SQLITE_ENABLE_MATH_FUNCTIONS
    SQLITE_ENABLE_RTREE
    SQLITE_SOUNDEX
    SQLITE_USE_URI=1               # VACUUM INTO 'file:...'
    # What the server uses, and extensions may.
    SQLITE_ENABLE_PREUPDATE_HOOK
    SQLITE_ENABLE_SESSION
    SQLITE_THREADSAFE=1
    # Speed. Nobody asks SQLite how much memory it takes, and counting that takes a lock for each
    # allocation.
    SQLITE_DEFAULT_MEMSTATUS=0
    SQLITE_DEFAULT_WAL_SYNCHRONOUS=1
    # Deleted content is overwritten where that takes no additional writes.
    SQLITE_FAST_SECURE_DELETE
    # The system's functions; the slow ways without them are for other systems.
    HAVE_FDATASYNC=1
    HAVE_GMTIME_R=1
    HAVE_ISNAN=1
    HAVE_LOCALTIME_R=1
    HAVE_MALLOC_USABLE_SIZE=1
    HAVE_MREMAP=1
    HAVE_PREAD=1
    HAVE_PWRITE=1
    HAVE_STRCHRNUL=1
    HAVE_USLEEP=1)

# Never for a release: assertions add steps to statements, so such a member would compute other results.
if(RQLITE_CHECK_SQLITE)
  set(sanitizers -fsanitize=address,undefined)
  # SQLite's own source counts as a system header, so the warnings are about the files of this folder. Other
  # presets do without them: GCC would take a third longer.
  set_property(SOURCE sqlite.c PROPERTY COMPILE_OPTIONS
    -Wall -Wextra -Wshadow -Wmissing-prototypes $<$<BOOL:${RQLITE_WERROR}>:-Werror> -O1 ${sanitizers}
    -fno-sanitize-recover=all -fno-omit-frame-pointer $<$<BOOL:${RQLITE_FUZZ}>:-fsanitize=fuzzer-no-link>
    # SQLite calls destructors through pointers of another type.
    -fno-sanitize=function)
  # The sanitizer does not see the bounds of lookaside memory.
  target_compile_definitions(sqlite3_objects PRIVATE SQLITE_DEBUG SQLITE_DEFAULT_LOOKASIDE=0,0)
  target_link_options(sqlite3 INTERFACE ${sanitizers})
else()
  target_compile_definitions(sqlite3_objects PRIVATE NDEBUG)
endif()
