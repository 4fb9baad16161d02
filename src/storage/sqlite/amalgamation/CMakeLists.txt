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

file(READ ${folder}/sqlite3.c source)
function(replace_in_source before after)
  string(REPLACE "${before}" "${after}" patched "${source}")
  if(patched STREQUAL source)
    message(FATAL_ERROR "${folder}/sqlite3.c has no '${before}' to replace")
  endif()
  set(source "${patched}" PARENT_SCOPE)
endfunction()

# SQLite's random numbers get another name, for src/storage/sqlite/randomness.cc replaces them: it makes them
# equal on all members.
replace_in_source("SQLITE_API void sqlite3_randomness(int N, void *pBuf){"
  "SQLITE_API void sqlite3_own_randomness(int N, void *pBuf){")

# Only this server may move its WAL into the database: the database must be at the index of a snapshot
# when the node starts. Other programs do so when they close the file and no one else has it open, such as
# after the node was killed.
#
# 1. To a program that opens the file later, the WAL is empty, because its header has another magic number.
#    This server also knows SQLite's own, of earlier releases.
replace_in_source("#define WAL_MAGIC 0x377f0682" "#define WAL_MAGIC 0x52514c00")
replace_in_source("if( (magic&0xFFFFFFFE)!=WAL_MAGIC"
  "if( ((magic&0xFFFFFFFE)!=WAL_MAGIC && (magic&0xFFFFFFFE)!=0x377f0682)")
# 2. For a program that has the file open, shared memory says that everything is moved already. This server
#    keeps the true number in a field that SQLite does not use. Readers take the number only as a hint where
#    to look; the highest one makes them look everywhere.
replace_in_source("u32 nBackfill;                  /* Number of WAL frames backfilled into DB */"
  "u32 nBackfillForOthers;")
replace_in_source("u32 notUsed0;                   /* Available for future enhancements */" "u32 nBackfill;")
#    Between a snapshot and the next write, they get the true number: see Connection::let_others_leave_wal().
replace_in_source("  if( SQLITE_OK!=(rc = walRestartLog(pWal)) ){"
  "  AtomicStore(&walCkptInfo(pWal)->nBackfillForOthers, 0xffffffff);
  if( SQLITE_OK!=(rc = walRestartLog(pWal)) ){")

# One write for each frame of the WAL. SQLite writes the page before its header, in case the process ends in
# between; this server then uses only frames that were synced.
replace_in_source("  if( iOffset<p->iSyncPoint
   && iOffset+WAL_FRAME_HDRSIZE+p->szPage>=p->iSyncPoint"
  "  if( p->iSyncPoint==0 && p->szPage<=8192 ){
    u8 aWhole[WAL_FRAME_HDRSIZE+8192];
    memcpy(aWhole, aFrame, WAL_FRAME_HDRSIZE);
    memcpy(&aWhole[WAL_FRAME_HDRSIZE], pData, p->szPage);
    rc = walWriteToLog(p, aWhole, WAL_FRAME_HDRSIZE+p->szPage, iOffset);
  }else if( iOffset<p->iSyncPoint
   && iOffset+WAL_FRAME_HDRSIZE+p->szPage>=p->iSyncPoint")

# SQLite ignores an interrupt while it reads the statistics of the tables, and then plans without them for
# as long as the connection exists. Reading the schema has to fail instead, and is repeated.
replace_in_source("      sqlite3AnalysisLoad(db, iDb);"
  "      rc = sqlite3AnalysisLoad(db, iDb);
      if( rc!=SQLITE_INTERRUPT ) rc = SQLITE_OK;")

# After an interrupt, SQLite may go on preparing a statement with half of its parts, and find an error in
# them. That must stay an interrupt, or a client would get the error for a statement that is right.
replace_in_source("    pParse->zErrMsg = zMsg;
    pParse->rc = SQLITE_ERROR;
    pParse->pWith = 0;"
  "    pParse->zErrMsg = zMsg;
    if( pParse->rc!=SQLITE_INTERRUPT ) pParse->rc = SQLITE_ERROR;
    pParse->pWith = 0;")
# The same while a virtual table declares its columns, as pragma_table_info does at its first use.
replace_in_source("    sqlite3DbFree(db, sParse.zErrMsg);
    rc = SQLITE_ERROR;"
  "    sqlite3DbFree(db, sParse.zErrMsg);
    rc = sParse.rc==SQLITE_INTERRUPT ? SQLITE_INTERRUPT : SQLITE_ERROR;")

# The rowid of a new row may come from src/storage/sqlite/rowids.h. AUTOINCREMENT notes it in the next instruction.
replace_in_source("      pMem->u.i = v;
    }
#endif
    if( pC->useRandomRowid ){"
  "      if( rowid_source==0 ) pMem->u.i = v;
    }
#endif
    if( rowid_source!=0 && !pC->useRandomRowid ){
      rc = ask_for_rowid(p, pOp, pC, &v);
      if( rc ) goto abort_due_to_error;
    }
    if( pC->useRandomRowid ){")
replace_in_source("  x.nKey = pKey->u.i;"
  "  x.nKey = pKey->u.i;
  if( rowid_source!=0 && pOp->p4type==P4_TABLE && pC->iDb==0 && (pOp->p5 & OPFLAG_ISUPDATE)==0 ){
    note_row_inserted(rowid_source, pOp->p4.pTab->zName, x.nKey);
  }")

# Processors give "not a number" different bits, and geopoly alone stores them.
replace_in_source("(GeoCoord)(A*x0 + B*y0 + E)" "transformed(A, x0, B, y0, E)")
replace_in_source("(GeoCoord)(C*x0 + D*y0 + F)" "transformed(C, x0, D, y0, F)")
replace_in_source("x - r*geopolySine(rAngle-0.5*GEOPOLY_PI)"
  "coordinate(x - r*geopolySine(rAngle-0.5*GEOPOLY_PI))")
replace_in_source("y + r*geopolySine(rAngle)" "coordinate(y + r*geopolySine(rAngle))")

# A row that an index names is missing from its table. SQL alone can bring that about, for example with a
# partial index and PRAGMA case_sensitive_like, and then does so on every member. SQLite's code for a missing
# index entry tells this from a malformed page.
replace_in_source("  if( res!=0 ) return SQLITE_CORRUPT_BKPT;
#ifdef SQLITE_TEST"
  "  if( res!=0 ) return SQLITE_CORRUPT_INDEX;
#ifdef SQLITE_TEST")
replace_in_source("    if( pOp->p2==0 ){
      rc = SQLITE_CORRUPT_BKPT;"
  "    if( pOp->p2==0 ){
      rc = SQLITE_CORRUPT_INDEX;
      goto abort_due_to_error;")

# SQL must not see what a connection has done before. FTS5 shows the id of its cursor, and a count of reads.
replace_in_source("pCsr->iCsrId = ++pGlobal->iNextId;" "pCsr->iCsrId = pCsr->pNext ? pCsr->pNext->iCsrId + 1 : 1;")
replace_in_source("  return p->nRead;" "  return hides_history(p->pConfig->db) ? 0 : p->nRead;")
# PRAGMA optimize considers the tables that the connection has planned queries for.
replace_in_source("        if( (pTab->tabFlags & TF_MaybeReanalyze)!=0 ){"
  "        if( (pTab->tabFlags & TF_MaybeReanalyze)!=0 && !hides_history(db) ){")
replace_in_source("struct sqlite3 {\n" "struct sqlite3 {\n  int bHidesHistory;\n")

include(meter.cmake)

file(CONFIGURE OUTPUT ${CMAKE_SOURCE_DIR}/build/sqlite/sqlite3_patched.c CONTENT "${math_names}${source}" @ONLY)

# The same compiler and flags in every preset: the compiler cache then needs one object for all, tests
# run at a bearable speed, and sanitizers leave SQLite alone, whose unlocked reads of shared memory
# they would report. -O3 and link-time optimisation make SQLite no faster, but slower to build.
set_directory_properties(PROPERTIES COMPILE_OPTIONS "" LINK_OPTIONS "")
foreach(type DEBUG RELEASE RELWITHDEBINFO MINSIZEREL)
  set(CMAKE_C_FLAGS_${type} "")
endforeach()
add_library(sqlite3_objects OBJECT sqlite.c ${math_sources})
set_target_properties(sqlite3_objects PROPERTIES POSITION_INDEPENDENT_CODE ON UNITY_BUILD OFF)
target_compile_options(sqlite3_objects PRIVATE
  ${RQLITE_PROFILE_OPTIONS} ${RQLITE_AS_ON_AMD64}
  -w -O2 -g1 -ffp-contract=off -fno-semantic-interposition -ffile-prefix-map=${CMAKE_SOURCE_DIR}/=)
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
target_compile_definitions(sqlite3 INTERFACE SQLITE_ENABLE_COLUMN_METADATA)
target_compile_definitions(sqlite3_objects
  PRIVATE
    NDEBUG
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
    SQLITE_LIKE_DOESNT_MATCH_BLOBS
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
