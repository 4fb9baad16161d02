#pragma once

#include <string>
#include <string_view>

namespace rqlite::sqlite {

// Scripts: SQL texts with many statements, such as dumps.

// Makes `sql` atomic by adding BEGIN and COMMIT around its statements: after leading settings that
// have no effect in a transaction, and before trailing ones. Leaves `sql` unchanged if it has
// transactions of its own, a statement that cannot run in one, or fewer than two statements.
void wrap_in_transaction(std::string& sql);

// Whether `sql` has no statement, or only the setting with which a dump begins. A download that has
// failed leaves such a file.
[[nodiscard]] bool has_no_content(std::string_view sql);

// A dump of libSQL has the tables in which it keeps vector indexes. Nothing would update them here,
// so this appends statements that drop them, as convert_vector_indexes() does for a file.
void drop_tables_of_vector_indexes(std::string& sql);

// Replaces the statements that only concern the file from which `sql` was made with blanks, so that
// all lines keep their numbers: the choice of a journal or of syncs, and the rows of sqlite_stat4,
// which this SQLite does not use.
void blank_out_statements_about_file(std::string& sql);

// SQLite ends a comment only at a line feed. If all lines end with carriage returns only, replaces
// each one that ends a comment with a line feed, so that the next line is not skipped. Quoted text
// is unchanged.
void end_comments_at_returns(std::string& sql);

}  // namespace rqlite::sqlite
