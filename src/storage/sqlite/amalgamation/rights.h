// The actions that the patches report to the authorizer, besides SQLite's own. The first argument
// of each is the name of the table or function. C and C++ share this header.
#pragma once

enum RqliteAction {
  kRqliteRead = 100,       // the text names a table or view as a source, or one of its columns
  kRqliteReplace,          // a conflict would delete rows of the statement's table
  kRqliteSetHiddenColumn,  // which is how a virtual table takes commands; second: the column
  kRqliteUseUnsafeModule,  // a table-valued function that is not marked as innocuous
  kRqliteCallUnsafe,       // a function that may have effects, or read more than its arguments
  kRqliteOpen,             // the statement will open a virtual table of this module
  kRqliteNestedOpen,       // a statement inside of another one opens a table of this module
};

// The bits for rqlite_ask_for_rights().
enum RqliteRights {
  kRqliteAsks = 1,            // statements report the actions above
  kRqliteMergesViews = 2,     // a view that cannot leak needs no barrier; writes: from level 5 on
  kRqliteReadsAllTables = 4,  // so no view hides anything from the user
  kRqliteTrustsDates = 8,     // date functions cannot leak; from level 8 on
};
