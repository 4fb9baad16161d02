// libSQL's ALTER TABLE t ALTER [COLUMN] c TO <column definition>. docs/reference/compatibility-sql.md has its rules.
// sqlite.c includes this file twice: before SQLite's source for the declarations, and after it.
//
// The parser's tables lack the statement, so at TO the parser is put into the state after ADD COLUMN. The compiled
// statement then works in four steps:
//
//   1. plan_change() notes what the column is now, and makes the new CREATE TABLE text.
//   2. That text is stored, and the schema is read again.
//   3. adapt_table() refuses a change that the stored rows cannot follow.
//   4. It compiles and runs a second program, which rewrites rows, checks constraints and refills indexes. That
//      program writes to the B-trees directly, so no trigger, foreign key action or hook sees it.
//
// A failure in any step rolls the statement back. Any change of a rule, or of the instructions that the meter
// counts, changes how entries are applied and needs a cluster level.
#ifndef SQLITE_VERSION

// The index of "alter column" among the messages of corruptSchema(), plus one.
#define INITFLAG_AlterColumn 5

struct Parse;
struct SrcList;
struct yyParser;
static int redirect_to_column_definition(struct Parse *, struct yyParser *);
static void begin_alter_column(struct Parse *, struct SrcList *table);
static void finish_alter_column(struct Parse *, const char *definition);

#else

// What the later steps need to know of the column as it was.
struct ColumnChange {
  int schema;  // index in sqlite3.aDb
  char *table;
  int column;
  char *create_sql;  // with the new definition
  char old_affinity;
  char *old_collation;
  sqlite3_value *old_default;  // the value in rows that are older than the column; may be null
  char *old_keys;              // see keys_of()
  int first_check;             // the CHECK constraints of the new definition, among those of the table
  int check_count;
};

static const char kColumnChange[] = "ColumnChange";  // the type of the pointer in a register

static void free_change(void *pointer) {
  struct ColumnChange *change = pointer;
  sqlite3_free(change->table);
  sqlite3_free(change->create_sql);
  sqlite3_free(change->old_collation);
  sqlite3_value_free(change->old_default);
  sqlite3_free(change->old_keys);
  sqlite3_free(change);
}

static Table *table_of(sqlite3 *db, const struct ColumnChange *change) {
  return sqlite3FindTable(db, change->table, db->aDb[change->schema].zDbSName);
}

static const char *collation_of(Column *column) {
  const char *name = sqlite3ColumnColl(column);
  return name != nullptr ? name : sqlite3StrBINARY;
}

// Makes the function `call` fail. Takes ownership of `text`, which is null if there was no memory for it.
static void fail_call(sqlite3_context *call, int code, char *text) {
  if (text == nullptr || code == SQLITE_NOMEM) {
    sqlite3_result_error_nomem(call);
  } else {
    sqlite3_result_error(call, text, -1);
    sqlite3_result_error_code(call, code);
  }
  sqlite3_free(text);
}

static void refuse_change(sqlite3_context *call, const Table *table, int column, const char *why) {
  const char *name = table->aCol[column].zCnName;
  fail_call(call, SQLITE_ERROR, sqlite3_mprintf("cannot alter column %s.%s: %s", table->zName, name, why));
}

// Finalizes `statement`, and passes its error on to `call`. Returns whether it succeeded.
static int finalize_for(sqlite3_context *call, sqlite3_stmt *statement) {
  sqlite3 *db = sqlite3_context_db_handle(call);
  if (statement != nullptr && sqlite3_finalize(statement) == SQLITE_OK) return 1;
  fail_call(call, sqlite3_extended_errcode(db), sqlite3_mprintf("%s", sqlite3_errmsg(db)));
  return 0;
}

// The text of column definitions. SQLite's parser has accepted all of it.

struct TextSpan {
  const char *begin;  // null: there is none
  const char *end;
};

static int length_of(struct TextSpan span) { return (int)(span.end - span.begin); }

// The first token from `text` on that is no whitespace and no comment. Its kind is TK_ILLEGAL at the end.
static struct TextSpan next_word(const char *text, int *kind) {
  struct TextSpan word = {text, text};
  do {
    word.begin = word.end;
    word.end += sqlite3GetToken((const u8 *)word.begin, kind);
  } while (*kind == TK_SPACE || *kind == TK_COMMENT);
  return word;
}

// The same, but an opening parenthesis extends to the one that closes it.
static struct TextSpan next_term(const char *text, int *kind) {
  struct TextSpan term = next_word(text, kind);
  for (int depth = *kind == TK_LP, inner = 0; depth > 0 && inner != TK_ILLEGAL;) {
    term.end = next_word(term.end, &inner).end;
    depth += (inner == TK_LP) - (inner == TK_RP);
  }
  return term;
}

// Whether the two differ only in whitespace, comments, and the case of words outside of quotes.
static int has_same_words(struct TextSpan a, struct TextSpan b) {
  while (a.begin != a.end && b.begin != b.end) {
    int kind = 0;
    const struct TextSpan left = next_word(a.begin, &kind);
    const struct TextSpan right = next_word(b.begin, &kind);
    const int length = length_of(left);
    if (length != length_of(right)) return 0;
    if (sqlite3Isquote(*left.begin) ? memcmp(left.begin, right.begin, length) != 0
                                    : sqlite3StrNICmp(left.begin, right.begin, length) != 0) return 0;
    a.begin = left.end;
    b.begin = right.end;
  }
  return a.begin == a.end && b.begin == b.end;
}

struct ColumnText {
  struct TextSpan name;
  struct TextSpan rest;         // the type and the constraints, without comments around them
  struct TextSpan primary_key;  // the whole clause
  struct TextSpan generator;    // the expression after AS
  int is_unique;
  int check_count;
  const char *next;  // after the comma or parenthesis that ends the definition
};

// The end of a PRIMARY KEY clause, given the end of its first word.
static const char *end_of_primary_key(const char *text) {
  int kind = 0;
  text = next_word(text, &kind).end;
  struct TextSpan word = next_word(text, &kind);
  if (kind == TK_ASC || kind == TK_DESC) word = next_word(text = word.end, &kind);
  if (kind == TK_ON) {
    text = next_word(next_word(word.end, &kind).end, &kind).end;  // CONFLICT, and the action
    word = next_word(text, &kind);
  }
  return kind == TK_AUTOINCR ? word.end : text;
}

// The keywords that this looks for are reserved, so no name or type can be mistaken for one.
static struct ColumnText read_column(const char *text) {
  int kind = 0;
  struct ColumnText column = {.name = next_word(text, &kind)};
  struct TextSpan constraint_name = {};  // with the keyword
  column.rest = (struct TextSpan){column.name.end, column.name.end};
  while (1) {
    struct TextSpan term = next_term(column.rest.end, &kind);
    column.next = term.end;
    if (kind == TK_COMMA || kind == TK_RP || kind == TK_ILLEGAL) return column;
    if (kind == TK_UNIQUE) {
      column.is_unique = 1;
    } else if (kind == TK_CHECK) {
      column.check_count++;
    } else if (kind == TK_AS) {
      column.generator = next_term(term.end, &kind);
    } else if (kind == TK_CONSTRAINT) {
      term.end = next_word(term.end, &kind).end;
      constraint_name = term;
    } else if (kind == TK_PRIMARY) {
      term.end = end_of_primary_key(term.end);
      column.primary_key = term;
      if (constraint_name.end == column.rest.end) column.primary_key.begin = constraint_name.begin;
    }
    if (length_of(column.rest) == 0) column.rest.begin = term.begin;
    column.rest.end = term.end;
  }
}

// Step 1.

// Sets the text and the range of checks in `change`. Returns the reason for a refusal, or null.
static const char *replace_definition(struct ColumnChange *change, const char *sql, const char *definition) {
  const char *columns = sql;
  for (int kind = 0; kind != TK_LP && kind != TK_ILLEGAL;) columns = next_word(columns, &kind).end;
  struct ColumnText old = read_column(columns);
  for (int i = 0; i < change->column; i++) {
    change->first_check += old.check_count;
    old = read_column(old.next);
  }
  const struct ColumnText new = read_column(definition);
  change->check_count = new.check_count;

  if (new.is_unique && !old.is_unique) return "UNIQUE cannot be added; use CREATE UNIQUE INDEX";
  if (old.is_unique && !new.is_unique) return "UNIQUE cannot be removed; repeat it in the new definition";
  if (new.primary_key.begin != nullptr && old.primary_key.begin == nullptr) return "PRIMARY KEY cannot be added";
  if (!has_same_words(old.generator, new.generator)) {
    return "the expression of a generated column cannot be added, changed or removed";
  }

  sqlite3_str *text = sqlite3_str_new(nullptr);
  sqlite3_str_append(text, sql, (int)(old.name.end - sql));
  if (length_of(new.rest) > 0) sqlite3_str_appendf(text, " %.*s", length_of(new.rest), new.rest.begin);
  // drizzle-kit never repeats this clause.
  if (old.primary_key.begin != nullptr && new.primary_key.begin == nullptr) {
    sqlite3_str_appendf(text, " %.*s", length_of(old.primary_key), old.primary_key.begin);
  }
  sqlite3_str_appendall(text, old.rest.end);
  change->create_sql = sqlite3_str_finish(text);
  return nullptr;
}

// Returns why the rows of `old` cannot be read as those of `new`, or null.
static const char *layout_difference(const Table *old, const Table *new, int column) {
  if (old->iPKey != new->iPKey) {
    return old->iPKey >= 0 ? "it is the rowid, so it must stay an INTEGER PRIMARY KEY"
                           : "as an INTEGER PRIMARY KEY it would become the rowid; use the type INT";
  }
  if (((old->tabFlags ^ new->tabFlags) & TF_Autoincrement) != 0) return "AUTOINCREMENT cannot be added or removed";
  if (((old->aCol[column].colFlags ^ new->aCol[column].colFlags) & COLFLAG_GENERATED) != 0) {
    return "a generated column cannot change between VIRTUAL and STORED";
  }
  return nullptr;
}

// Parses the new text without changing the schema. Returns false if `call` has failed.
static int check_new_text(sqlite3_context *call, const struct ColumnChange *change, const Table *table) {
  sqlite3 *db = sqlite3_context_db_handle(call);
  Parse parse;
  const char *schema = db->aDb[change->schema].zDbSName;
  // The statement itself has been authorized.
  const sqlite3_xauth authorizer = db->xAuth;
  db->xAuth = nullptr;
  const int code = renameParseSql(&parse, schema, db, change->create_sql, change->schema == 1);
  db->xAuth = authorizer;
  const char *why = code == SQLITE_OK ? layout_difference(table, parse.pNewTable, change->column) : parse.zErrMsg;
  if (db->mallocFailed || (code != SQLITE_OK && why == nullptr)) {
    fail_call(call, db->mallocFailed ? SQLITE_NOMEM : code, sqlite3_mprintf("%s", sqlite3ErrStr(code)));
  } else if (parse.rc == SQLITE_INTERRUPT) {
    sqlite3_result_error_code(call, SQLITE_INTERRUPT);
  } else if (why != nullptr) {
    refuse_change(call, table, change->column, why);
  }
  renameParseCleanup(&parse);
  return call->isError == 0;
}

// Describes the indexes of the table's PRIMARY KEY and UNIQUE constraints. SQLite finds their B-trees by their
// numbers, and gives two constraints one index if their collations are equal. Null if there is no memory.
static char *keys_of(const Table *table) {
  sqlite3_str *text = sqlite3_str_new(nullptr);
  sqlite3_str_appendall(text, "keys");
  for (int number = 1, found = 1; found; number++) {
    found = 0;
    for (const Index *index = table->pIndex; index != nullptr; index = index->pNext) {
      if (index->idxType == SQLITE_IDXTYPE_APPDEF || sqlite3Atoi(strrchr(index->zName, '_') + 1) != number) continue;
      found = 1;
      sqlite3_str_appendf(text, ";%d", index->idxType);
      for (int i = 0; i < index->nColumn; i++) {
        sqlite3_str_appendf(text, ",%d %d", index->aiColumn[i], index->aSortOrder[i]);
      }
    }
  }
  return sqlite3_str_finish(text);
}

// Reads the stored text and replaces the definition in it. Returns false if `call` has failed.
static int make_new_text(sqlite3_context *call, struct ColumnChange *change, const Table *table,
                         const char *definition) {
  sqlite3 *db = sqlite3_context_db_handle(call);
  char *query = sqlite3_mprintf("SELECT sql FROM \"%w\"." LEGACY_SCHEMA_TABLE
                                " WHERE type='table' AND tbl_name=%Q COLLATE nocase",
                                db->aDb[change->schema].zDbSName, table->zName);
  if (query == nullptr) {
    sqlite3_result_error_nomem(call);
    return 0;
  }
  sqlite3_stmt *statement = nullptr;
  const char *why = nullptr;
  if (sqlite3_prepare_v2(db, query, -1, &statement, nullptr) == SQLITE_OK && sqlite3_step(statement) == SQLITE_ROW) {
    const char *sql = (const char *)sqlite3_column_text(statement, 0);
    if (sql != nullptr) why = replace_definition(change, sql, definition);
  }
  sqlite3_free(query);
  if (!finalize_for(call, statement)) return 0;
  if (why != nullptr) {
    refuse_change(call, table, change->column, why);
  } else if (change->create_sql == nullptr) {
    sqlite3_result_error_nomem(call);
  }
  return call->isError == 0;
}

// Arguments: the schema's index, the table's name, the column's index, the definition. Returns a ColumnChange.
static void plan_change(sqlite3_context *call, int count, sqlite3_value **arguments) {
  UNUSED_PARAMETER(count);
  sqlite3 *db = sqlite3_context_db_handle(call);
  struct ColumnChange *change = sqlite3MallocZero(sizeof *change);
  if (change == nullptr) return sqlite3_result_error_nomem(call);
  const char *name = (const char *)sqlite3_value_text(arguments[1]);
  const char *definition = (const char *)sqlite3_value_text(arguments[3]);
  change->schema = sqlite3_value_int(arguments[0]);
  change->table = name != nullptr ? sqlite3_mprintf("%s", name) : nullptr;
  change->column = sqlite3_value_int(arguments[2]);
  if (change->table == nullptr || definition == nullptr) {
    free_change(change);
    return sqlite3_result_error_nomem(call);
  }

  Table *table = table_of(db, change);
  Column *column = &table->aCol[change->column];
  change->old_affinity = column->affinity;
  change->old_collation = sqlite3_mprintf("%s", collation_of(column));
  change->old_keys = keys_of(table);
  sqlite3ValueFromExpr(db, sqlite3ColumnExpr(table, column), ENC(db), column->affinity, &change->old_default);
  if (change->old_collation == nullptr || change->old_keys == nullptr || db->mallocFailed) {
    sqlite3_result_error_nomem(call);
  } else if (make_new_text(call, change, table, definition) && check_new_text(call, change, table)) {
    return sqlite3_result_pointer(call, change, kColumnChange, free_change);
  }
  free_change(change);
}

static void get_create_sql(sqlite3_context *call, int count, sqlite3_value **arguments) {
  UNUSED_PARAMETER(count);
  const struct ColumnChange *change = sqlite3_value_pointer(arguments[0], kColumnChange);
  sqlite3_result_text(call, change->create_sql, -1, SQLITE_TRANSIENT);
}

// Step 4: the program for the rows. Its cursor 0 is on the table.

// Converts `value` as INSERT does for a column with this affinity.
static void store_as(Mem *value, char affinity) {
  sqlite3ValueApplyAffinity(value, affinity, ENC(value->db));
  if (affinity == SQLITE_AFF_REAL && (value->flags & MEM_Int) != 0) sqlite3VdbeMemRealify(value);
}

// Whether `converted` equals `original` after it has been stored with the affinity `first`, and then `second`.
static int converts_back(const Mem *converted, char first, char second, const Mem *original) {
  Mem back;
  sqlite3VdbeMemInit(&back, converted->db, MEM_Null);
  sqlite3VdbeMemCopy(&back, converted);
  store_as(&back, first);
  store_as(&back, second);
  const int is_equal = sqlite3MemCompare(&back, original, nullptr) == 0;
  sqlite3VdbeMemRelease(&back);
  return is_equal;
}

static int is_lossless(Mem *original, Mem *converted) {
  const int was_text = sqlite3_value_type(original) == SQLITE_TEXT;
  const int is_text = sqlite3_value_type(converted) == SQLITE_TEXT;
  if (was_text == is_text) return sqlite3MemCompare(original, converted, nullptr) == 0;
  if (is_text) return converts_back(converted, SQLITE_AFF_BLOB, SQLITE_AFF_NUMERIC, original);
  // Both '2' and '2.0' are ways in which SQLite writes that number.
  return converts_back(converted, SQLITE_AFF_NUMERIC, SQLITE_AFF_TEXT, original) ||
         converts_back(converted, SQLITE_AFF_REAL, SQLITE_AFF_TEXT, original);
}

// Arguments: a value, the new affinity, and "table.column". Returns the value to store.
static void convert_value(sqlite3_context *call, int count, sqlite3_value **arguments) {
  UNUSED_PARAMETER(count);
  sqlite3 *db = sqlite3_context_db_handle(call);
  Mem converted;
  sqlite3VdbeMemInit(&converted, db, MEM_Null);
  sqlite3VdbeMemCopy(&converted, arguments[0]);
  store_as(&converted, (char)sqlite3_value_int(arguments[1]));
  if (is_lossless(arguments[0], &converted)) {
    sqlite3_result_value(call, &converted);
  } else {
    fail_call(call, SQLITE_CONSTRAINT_DATATYPE,
              sqlite3_mprintf("cannot alter column %s: the new type would not preserve the value %!.60Q",
                              sqlite3_value_text(arguments[2]), sqlite3_value_text(arguments[0])));
  }
  if (db->mallocFailed) sqlite3_result_error_nomem(call);
  sqlite3VdbeMemRelease(&converted);
}

// These functions are in no table of names, so SQL cannot call them.
#define PRIVATE_FUNCTION(function, count) \
  {.nArg = (count), .funcFlags = SQLITE_UTF8, .xSFunc = (function), .zName = #function}

static void code_call(Parse *parse, const FuncDef *function, int first_argument, int result) {
  sqlite3VdbeAddFunctionCall(parse, 0, first_argument, result, function->nArg, function, 0);
}

static int new_registers(Parse *parse, int count) {
  parse->nMem += count;
  return parse->nMem - count + 1;
}

// Reads a field of the current record. Takes ownership of `absent`, the value if the record is shorter, or null.
static void code_field(Vdbe *program, int field, sqlite3_value *absent, int target) {
  sqlite3VdbeAddOp3(program, OP_Column, 0, field, target);
  if (absent != nullptr) sqlite3VdbeAppendP4(program, absent, P4_MEM);
}

// Jumps to `label` unless the current record ends before `field`.
static void code_skip_unless_absent(Parse *parse, int field, int label) {
  Vdbe *program = parse->pVdbe;
  const int value = new_registers(parse, 1);
  sqlite3_value *marker = sqlite3ValueNew(parse->db);
  if (marker != nullptr) sqlite3VdbeMemSetInt64(marker, 1);
  code_field(program, field, nullptr, value);
  sqlite3VdbeAddOp2(program, OP_NotNull, value, label);
  code_field(program, field, marker, value);
  sqlite3VdbeAddOp2(program, OP_IsNull, value, label);
}

static void code_conversion(Parse *parse, const struct ColumnChange *change, const Table *table, int value) {
  static const FuncDef kConvert = PRIVATE_FUNCTION(convert_value, 3);
  Vdbe *program = parse->pVdbe;
  const Column *column = &table->aCol[change->column];
  const int arguments = new_registers(parse, 3);
  // A REAL column stores whole numbers as integers.
  if (change->old_affinity == SQLITE_AFF_REAL) sqlite3VdbeAddOp1(program, OP_RealAffinity, value);
  sqlite3VdbeAddOp3(program, OP_Copy, value, arguments, 0);
  sqlite3VdbeAddOp2(program, OP_Integer, column->affinity, arguments + 1);
  sqlite3VdbeAddOp4(program, OP_String8, 0, arguments + 2, 0,
                    sqlite3MPrintf(parse->db, "%s.%s", table->zName, column->zCnName), P4_DYNAMIC);
  code_call(parse, &kConvert, arguments, value);
  if (column->affinity == SQLITE_AFF_REAL) sqlite3VdbeAddOp4(program, OP_Affinity, value, 1, 0, &column->affinity, 1);
}

// Writes the old default into the rows that are older than the column, which would otherwise show the new one.
// After a change of the affinity, writes every row with its value converted.
static void code_rewrite(Parse *parse, struct ColumnChange *change, Table *table) {
  Vdbe *program = parse->pVdbe;
  Index *key = HasRowid(table) ? nullptr : sqlite3PrimaryKeyIndex(table);
  const int converts = table->aCol[change->column].affinity != change->old_affinity;
  const int field_count = key != nullptr ? key->nColumn : table->nNVCol;
  const int altered = key != nullptr ? sqlite3TableColumnToIndex(key, change->column)
                               : sqlite3TableColumnToStorage(table, (i16)change->column);
  const int fields = new_registers(parse, field_count);
  const int record = new_registers(parse, 1);
  const int next_row = sqlite3VdbeMakeLabel(parse);

  const int rewind = sqlite3VdbeAddOp1(program, OP_Rewind, 0);
  if (!converts) code_skip_unless_absent(parse, altered, next_row);
  for (int i = 0; i < field_count; i++) {
    sqlite3_value *absent = nullptr;
    if (i == altered) {
      SWAP(sqlite3_value *, absent, change->old_default);
    } else {
      Column *other = &table->aCol[key != nullptr ? key->aiColumn[i] : sqlite3StorageColumnToTable(table, (i16)i)];
      sqlite3ValueFromExpr(parse->db, sqlite3ColumnExpr(table, other), ENC(parse->db), other->affinity, &absent);
    }
    code_field(program, i, absent, fields + i);
  }
  if (converts) code_conversion(parse, change, table, fields + altered);
  sqlite3VdbeAddOp3(program, OP_MakeRecord, fields, field_count, record);
  if (key != nullptr) {
    sqlite3VdbeAddOp4Int(program, OP_IdxInsert, 0, record, fields, key->nKeyCol);
  } else {
    const int rowid = new_registers(parse, 1);
    sqlite3VdbeAddOp2(program, OP_Rowid, 0, rowid);
    sqlite3VdbeAddOp3(program, OP_Insert, 0, record, rowid);
  }
  sqlite3VdbeChangeP5(program, OPFLAG_SAVEPOSITION);
  sqlite3VdbeResolveLabel(program, next_row);
  sqlite3VdbeAddOp2(program, OP_Next, 0, rewind + 1);
  sqlite3VdbeJumpHere(program, rewind);
}

static int note_column(Walker *walker, Expr *expression) {
  if (expression->op == TK_COLUMN && expression->iColumn == walker->u.n) walker->eCode = 1;
  return WRC_Continue;
}

// `expression` is a part of the table's schema, or null.
static int uses_column(Expr *expression, int column) {
  Walker walker = {.xExprCallback = note_column, .u.n = column};
  sqlite3WalkExpr(&walker, expression);
  return walker.eCode;
}

static int index_uses_column(const Index *index, int column) {
  for (int i = 0; i < index->nKeyCol; i++) {
    if (index->aiColumn[i] == column) return 1;
    if (index->aiColumn[i] == XN_EXPR && uses_column(index->aColExpr->a[i].pExpr, column)) return 1;
  }
  return uses_column(index->pPartIdxWhere, column);
}

// Whether comparisons with the column may now have other results.
static int compares_differently(const struct ColumnChange *change, Table *table) {
  Column *column = &table->aCol[change->column];
  return column->affinity != change->old_affinity || sqlite3StrICmp(collation_of(column), change->old_collation) != 0;
}

// Fails as INSERT does if a row violates a constraint of the new definition, or one whose meaning has changed.
static void code_constraints(Parse *parse, const struct ColumnChange *change, Table *table) {
  Vdbe *program = parse->pVdbe;
  const Column *column = &table->aCol[change->column];
  const int value = new_registers(parse, 1);
  const int rewind = sqlite3VdbeAddOp1(program, OP_Rewind, 0);
  sqlite3ExprCodeGetColumnOfTable(program, table, 0, change->column, value);
  if (column->notNull != OE_None) {
    sqlite3MayAbort(parse);
    sqlite3VdbeAddOp4(program, OP_HaltIfNull, SQLITE_CONSTRAINT_NOTNULL, OE_Abort, value,
                      sqlite3MPrintf(parse->db, "%s.%s", table->zName, column->zCnName), P4_DYNAMIC);
    sqlite3VdbeChangeP5(program, P5_ConstraintNotNull);
  }
  if ((table->tabFlags & TF_Strict) != 0) {
    sqlite3MayAbort(parse);
    sqlite3VdbeAddOp4(program, OP_TypeCheck, value, 1, 2 + change->column, (const char *)table, P4_TABLE);
  }
  for (int i = 0; table->pCheck != nullptr && i < table->pCheck->nExpr; i++) {
    const struct ExprList_item *check = &table->pCheck->a[i];
    const int is_new = i >= change->first_check && i < change->first_check + change->check_count;
    if (!is_new && !(compares_differently(change, table) && uses_column(check->pExpr, change->column))) continue;
    const int holds = sqlite3VdbeMakeLabel(parse);
    Expr *copy = sqlite3ExprDup(parse->db, check->pExpr, 0);  // generating code changes an expression
    parse->iSelfTab = 1;                                      // the cursor, plus one
    if (!parse->db->mallocFailed) sqlite3ExprIfTrue(parse, copy, holds, SQLITE_JUMPIFNULL);
    parse->iSelfTab = 0;
    sqlite3ExprDelete(parse->db, copy);
    sqlite3HaltConstraint(parse, SQLITE_CONSTRAINT_CHECK, OE_Abort, check->zEName, P4_TRANSIENT, P5_ConstraintCheck);
    sqlite3VdbeResolveLabel(program, holds);
  }
  sqlite3VdbeAddOp2(program, OP_Next, 0, rewind + 1);
  sqlite3VdbeJumpHere(program, rewind);
}

static void code_adaptation(Parse *parse, struct ColumnChange *change, Table *table) {
  Column *column = &table->aCol[change->column];
  Vdbe *program = sqlite3GetVdbe(parse);
  // Reading the schema accepts a collation that does not exist.
  if (program == nullptr || sqlite3LocateCollSeq(parse, collation_of(column)) == nullptr) return;
  sqlite3BeginWriteOperation(parse, 1, change->schema);
  sqlite3OpenTable(parse, parse->nTab++, change->schema, table, OP_OpenWrite);
  if ((column->colFlags & COLFLAG_GENERATED) == 0) code_rewrite(parse, change, table);
  code_constraints(parse, change, table);
  sqlite3VdbeAddOp1(program, OP_Close, 0);
  if (!compares_differently(change, table)) return;
  for (Index *index = table->pIndex; index != nullptr; index = index->pNext) {
    if (index_uses_column(index, change->column)) sqlite3RefillIndex(parse, index, -1);
  }
}

static void run_adaptation(sqlite3_context *call, struct ColumnChange *change, Table *table) {
  sqlite3 *db = sqlite3_context_db_handle(call);
  Parse parse;
  sqlite3ParseObjectInit(&parse, db);
  code_adaptation(&parse, change, table);
  if (!db->mallocFailed) sqlite3FinishCoding(&parse);
  Vdbe *program = parse.pVdbe;
  // The meter counts only the steps of a program that has a text.
  sqlite3VdbeSetSql(program, kColumnChange, sizeof kColumnChange - 1, 0);
  if (db->mallocFailed) {
    sqlite3_result_error_nomem(call);
  } else if (parse.rc == SQLITE_INTERRUPT) {
    sqlite3_result_error_code(call, SQLITE_INTERRUPT);
  } else if (parse.rc != SQLITE_DONE) {
    refuse_change(call, table, change->column, parse.zErrMsg != nullptr ? parse.zErrMsg : sqlite3ErrStr(parse.rc));
  }
  sqlite3DbFree(db, parse.zErrMsg);
  sqlite3ParseObjectReset(&parse);
  if (call->isError == 0) {
    program->usesStmtJournal = 1;  // also without a constraint, as at all released levels
    sqlite3_step((sqlite3_stmt *)program);
    finalize_for(call, (sqlite3_stmt *)program);
  } else if (program != nullptr) {
    sqlite3VdbeFinalize(program);
  }
}

// Step 3.

// Returns why no rewriting of rows can make them fit `table`, or null.
static const char *obstacle_to(const struct ColumnChange *change, Table *table, const char *keys) {
  const Column *column = &table->aCol[change->column];
  if (!HasRowid(table) && (column->colFlags & COLFLAG_PRIMKEY) != 0 && compares_differently(change, table)) {
    return "the key of a WITHOUT ROWID table cannot change its affinity or collation";
  }
  if (strcmp(keys, change->old_keys) != 0) return "the table's PRIMARY KEY or UNIQUE constraints would change";
  if (!compares_differently(change, table)) return nullptr;
  if ((column->colFlags & COLFLAG_GENERATED) != 0 && column->affinity != change->old_affinity) {
    return "a generated column cannot change its affinity";
  }
  for (Column *other = table->aCol; other < table->aCol + table->nCol; other++) {
    if ((other->colFlags & COLFLAG_GENERATED) != 0 && uses_column(sqlite3ColumnExpr(table, other), change->column)) {
      return "a generated column uses it, so it cannot change its affinity or collation";
    }
  }
  return nullptr;
}

static void adapt_table(sqlite3_context *call, int count, sqlite3_value **arguments) {
  UNUSED_PARAMETER(count);
  sqlite3 *db = sqlite3_context_db_handle(call);
  struct ColumnChange *change = sqlite3_value_pointer(arguments[0], kColumnChange);
  Table *table = table_of(db, change);
  char *keys = keys_of(table);
  const char *why = keys != nullptr ? obstacle_to(change, table, keys) : nullptr;
  if (keys == nullptr) {
    sqlite3_result_error_nomem(call);
  } else if (why != nullptr) {
    refuse_change(call, table, change->column, why);
  } else {
    run_adaptation(call, change, table);
  }
  sqlite3_free(keys);
  // The rollback of a single statement would leave the new schema in memory.
  if (call->isError != 0) sqlite3ResetOneSchema(db, change->schema, nullptr);
}

// Parsing.

// Called for the token TO. Returns whether it was that of ALTER COLUMN, and is consumed.
static int redirect_to_column_definition(Parse *parse, yyParser *parser) {
  if (!parse->db->bAltersColumns || parser->yytos - parser->yystack < TOKENS_OF_ALTER_COLUMN) return 0;
  if (!precedes_altered_column(parser->yytos[-1].stateno)) return 0;
  parse->sAlteredColumn = parser->yytos->minor.yy0;
  parser->yytos -= TOKENS_OF_ALTER_COLUMN;  // they own no memory
  sqlite3Parser(parser, TK_ADD, parse->sLastToken);
  sqlite3Parser(parser, TK_COLUMNKW, parse->sLastToken);
  return 1;
}

static void delete_table_name(sqlite3 *db, void *table) { sqlite3SrcListDelete(db, table); }

// No table is under construction, so the parser's actions for the definition do nothing.
static void begin_alter_column(Parse *parse, SrcList *table) {
  parse->pAlteredTable = sqlite3ParserAddCleanup(parse, delete_table_name, table);
}

// Returns the index of the column that the statement may alter, or -1 after an error.
static int find_altered_column(Parse *parse, Table *table, const char *definition) {
  if (isAlterableTable(parse, table) != SQLITE_OK) return -1;
  if (!IsOrdinaryTable(table)) {
    const char *what = IsView(table) ? "view" : "virtual table";
    sqlite3ErrorMsg(parse, "cannot alter a column of %s \"%s\"", what, table->zName);
    return -1;
  }
  int column = -1;
  // This also asks the authorizer.
  if (alterFindCol(parse, table, &parse->sAlteredColumn, &column) != SQLITE_OK || parse->nErr != 0) return -1;
  int kind = 0;
  const Token token = {definition, length_of(next_word(definition, &kind))};
  char *name = sqlite3NameFromToken(parse->db, &token);
  const char *old_name = table->aCol[column].zCnName;
  if (name != nullptr && sqlite3StrICmp(name, old_name) != 0) {
    sqlite3ErrorMsg(parse, "cannot alter column %s.%s: the name cannot change; use RENAME COLUMN", table->zName,
                    old_name);
  } else if (parse->nVar > 0) {
    sqlite3ErrorMsg(parse, "cannot alter column %s.%s: parameters are not allowed", table->zName, old_name);
  }
  sqlite3DbFree(parse->db, name);
  return parse->nErr == 0 ? column : -1;
}

// The definition ends before the parser's last token.
static void finish_alter_column(Parse *parse, const char *definition) {
  static const FuncDef kPlan = PRIVATE_FUNCTION(plan_change, 4);
  static const FuncDef kCreateSql = PRIVATE_FUNCTION(get_create_sql, 1);
  static const FuncDef kAdapt = PRIVATE_FUNCTION(adapt_table, 1);
  sqlite3 *db = parse->db;
  if (parse->nErr != 0 || db->mallocFailed) return;
  Table *table = sqlite3LocateTableItem(parse, 0, &parse->pAlteredTable->a[0]);
  const int column = table != nullptr ? find_altered_column(parse, table, definition) : -1;
  Vdbe *program = column >= 0 ? sqlite3GetVdbe(parse) : nullptr;
  if (program == nullptr) return;

  const int schema = sqlite3SchemaToIndex(db, table->pSchema);
  const int arguments = new_registers(parse, kPlan.nArg);
  const int change = new_registers(parse, 1);
  const int result = new_registers(parse, 1);
  sqlite3BeginWriteOperation(parse, 1, schema);
  sqlite3MayAbort(parse);
  sqlite3FailIfConcurrentWriter(parse, table);
  sqlite3VdbeMultiLoad(program, arguments, "isiX", schema, table->zName, column);
  sqlite3VdbeAddOp4(program, OP_String8, 0, arguments + 3, 0,
                    sqlite3DbStrNDup(db, definition, parse->sLastToken.z - definition), P4_DYNAMIC);
  code_call(parse, &kPlan, arguments, change);
  code_call(parse, &kCreateSql, change, result);
  sqlite3NestedParse(parse,
                     "UPDATE \"%w\"." LEGACY_SCHEMA_TABLE " SET sql=#%d"
                     " WHERE type='table' AND tbl_name=%Q COLLATE nocase",
                     db->aDb[schema].zDbSName, result, table->zName);
  renameReloadSchema(parse, schema, INITFLAG_AlterColumn);
  code_call(parse, &kAdapt, change, result);
}

// Whether the parser knows the statement. Statements that were prepared before are prepared again without it.
void rqlite_allow_alter_column(sqlite3 *database, int allowed) {
  if (database->bAltersColumns && !allowed) sqlite3ExpirePreparedStatements(database, 1);
  database->bAltersColumns = allowed;
}

#endif
