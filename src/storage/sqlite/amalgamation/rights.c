// Reports what the text of a limited user's statement uses; src/storage/sqlite/rights/access_check.h decides.
// sqlite.c includes this file twice: before SQLite's source for the declarations, and after it.
//
// Only the statement's own text needs rights. What views, triggers, foreign keys and virtual tables do for
// it needs none. SQLite marks all that comes from the schema, and compiles the rest with parsers of their
// own. Any change of a rule changes how entries are applied, and needs a cluster level.
#ifndef SQLITE_VERSION

#include "rights.h"

struct Expr;
struct FuncDef;
struct Parse;
struct Select;
struct sqlite3;
struct sqlite3_value;
struct SrcItem;
struct Table;
struct VTable;
// These four return SQLITE_OK, or leave an error in the parser.
static int ask_to_read(struct Parse *, const struct SrcItem *, struct Table *);
static int ask_to_write(struct Parse *, struct Table *, int on_conflict);
static int ask_to_set(struct Parse *, const struct Table *, int column);
static int ask_to_call(struct Parse *, const struct Expr *, const struct FuncDef *);
static int policy_for_trigger(const struct Parse *, int on_conflict);
static int is_barrier(const struct Parse *, const struct SrcItem *);
static int may_merge(const struct sqlite3 *, struct Select *query, const struct SrcItem *view);
static int takes_conditions(const struct sqlite3 *, const struct SrcItem *view);
static int is_leakproof(struct Parse *, struct Expr *, const struct SrcItem *view);
static void report_virtual_row(struct sqlite3 *, const struct VTable *, int argument_count,
                               struct sqlite3_value *old_rowid);

#else

// sqlite3.bAsksForRights is 0, or kRqliteAsks with other bits of RqliteRights.
static int has_rule(const sqlite3 *db, enum RqliteRights rule) { return (db->bAsksForRights & (int)rule) != 0; }

// The statements of a virtual table stay prepared from one user to the next. If they needed rights, a
// member that has just started would refuse what the others run.
static int is_own_text(const Parse *parse) {
  const sqlite3 *db = parse->db;
  return db->bAsksForRights && parse->pOuterParse == nullptr && db->nVdbeExec == 0 && !db->init.busy;
}

static int ask(Parse *parse, enum RqliteAction action, const char *name, const char *detail) {
  return sqlite3AuthCheck(parse, action, name, detail, nullptr);
}

static int ask_to_use_module(Parse *parse, Table *table) {
  const VTable *instance = sqlite3GetVTable(parse->db, table);
  if (instance != nullptr && instance->eVtabRisk == SQLITE_VTABRISK_Low) return SQLITE_OK;
  return ask(parse, kRqliteUseUnsafeModule, table->zName, nullptr);
}

static int ask_to_read(Parse *parse, const SrcItem *source, Table *table) {
  // The table of a subquery is ephemeral, and its own sources are checked.
  if (!is_own_text(parse) || source->fg.fromDDL || (table->tabFlags & TF_Ephemeral) != 0) return SQLITE_OK;
  if ((table->tabFlags & TF_Eponymous) != 0) return ask_to_use_module(parse, table);
  return ask(parse, kRqliteRead, table->zName, nullptr);
}

static int has_replacing_key(const Table *table) {
  for (const Index *index = table->pIndex; index != nullptr; index = index->pNext) {
    if (index->onError == OE_Replace) return 1;
  }
  return table->iPKey >= 0 && table->keyConf == OE_Replace;
}

static int ask_to_write(Parse *parse, Table *table, int on_conflict) {
  if (!is_own_text(parse)) return SQLITE_OK;
  if ((table->tabFlags & TF_Eponymous) != 0) return ask_to_use_module(parse, table);
  const int replaces = on_conflict == OE_Default ? has_replacing_key(table) : on_conflict == OE_Replace;
  return replaces ? ask(parse, kRqliteReplace, table->zName, nullptr) : SQLITE_OK;
}

// In SQLite, a statement's conflict clause overrides those in its triggers. A user could so replace rows of
// tables without any right, or skip their constraints.
static int policy_for_trigger(const Parse *parse, int on_conflict) {
  const int goes_on = on_conflict == OE_Replace || on_conflict == OE_Ignore || on_conflict == OE_Fail;
  return goes_on && is_own_text(parse) ? OE_Default : on_conflict;
}

static int ask_to_set(Parse *parse, const Table *table, int column) {
  if (!is_own_text(parse) || !IsVirtual(table) || !IsHiddenColumn(&table->aCol[column])) return SQLITE_OK;
  return ask(parse, kRqliteSetHiddenColumn, table->zName, table->aCol[column].zCnName);
}

static int is_safe(const FuncDef *function) {
  if ((function->funcFlags & SQLITE_FUNC_DIRECT) != 0) return 0;
  // Such a function is a method of the virtual table in its first argument. One of FTS3's writes.
  if (function->xSFunc == sqlite3InvalidFunction) return sqlite3_stricmp(function->zName, "optimize") != 0;
  return (function->funcFlags & SQLITE_FUNC_UNSAFE) == 0 || (function->funcFlags & SQLITE_FUNC_CONSTANT) != 0;
}

static int ask_to_call(Parse *parse, const Expr *call, const FuncDef *function) {
  if (!is_own_text(parse) || ExprHasProperty(call, EP_FromDDL) || is_safe(function)) return SQLITE_OK;
  return ask(parse, kRqliteCallUnsafe, function->zName, nullptr);
}

// If SQLite merged a view into the query, it might evaluate the user's conditions for rows that the view
// hides, and an error could quote their values. PostgreSQL calls such a view a security barrier.
static int is_barrier(const Parse *parse, const SrcItem *source) {
  return is_own_text(parse) && !source->fg.fromDDL && source->pSTab != nullptr && IsView(source->pSTab);
}

// Whether a column of the source only repeats a stored one. An expression might fail for a hidden row, and a
// virtual table takes conditions as arguments, such as the name of a function to call.
static int is_plain_column(const SrcItem *source, int column) {
  if (!source->fg.isSubquery) {
    const Table *table = source->pSTab;
    return IsOrdinaryTable(table) && (column < 0 || (table->aCol[column].colFlags & COLFLAG_VIRTUAL) == 0);
  }
  if (column < 0) return 0;
  for (const Select *part = source->u4.pSubq->pSelect; part != nullptr; part = part->pPrior) {
    const Expr *value = sqlite3ExprSkipCollate(part->pEList->a[column].pExpr);
    int is_plain = 0;
    for (int i = 0; value->op == TK_COLUMN && i < part->pSrc->nSrc; i++) {
      const SrcItem *inner = &part->pSrc->a[i];
      if (inner->iCursor == value->iTable) is_plain = is_plain_column(inner, value->iColumn);
    }
    if (!is_plain) return 0;
  }
  return 1;
}

static int never_fails(int operator) {
  switch (operator) {
    case TK_AND: case TK_OR: case TK_NOT: case TK_TRUTH: case TK_BETWEEN: case TK_IN:
    case TK_EQ: case TK_NE: case TK_LT: case TK_LE: case TK_GT: case TK_GE:
    case TK_IS: case TK_ISNOT: case TK_ISNULL: case TK_NOTNULL:
    case TK_VARIABLE: case TK_COLLATE: case TK_UMINUS: case TK_UPLUS: case TK_VECTOR:
    case TK_NULL: case TK_TRUEFALSE: case TK_INTEGER: case TK_FLOAT: case TK_STRING: case TK_BLOB:
      return 1;
    default:
      return 0;
  }
}

// SQLite treats it like date('now'): it computes it once for each run of a statement, and fails it where a stored
// value would depend on it. If it were not marked as deterministic, a schema that uses it so could not be read.
static void current_user(sqlite3_context *call, int count, sqlite3_value **arguments) {
  UNUSED_PARAMETER2(count, arguments);
  const struct RqliteName *name = sqlite3_user_data(call);
  if (sqlite3NotPureFunc(call) && name->bytes > 0) sqlite3_result_text(call, name->text, name->bytes, SQLITE_TRANSIENT);
}

int rqlite_add_current_user(sqlite3 *db, struct RqliteName *name) {
  const int flags = SQLITE_UTF8 | SQLITE_DETERMINISTIC | SQLITE_INNOCUOUS;
  return sqlite3_create_function(db, "current_user", 0, flags, name, current_user, nullptr, nullptr);
}

// That function never fails. An extension's may have the same name.
static int calls_current_user(const Walker *walker, const Expr *expression) {
  if (expression->op != TK_FUNCTION || expression->x.pList != nullptr) return 0;
  const FuncDef *function = sqlite3FindFunction(walker->pParse->db, expression->u.zToken, 0, SQLITE_UTF8, 0);
  return function != nullptr && function->xSFunc == current_user;
}

// An overflow gives a real number, and a division by zero NULL.
static int is_arithmetic(int operator) {
  return operator == TK_PLUS || operator == TK_MINUS || operator == TK_STAR || operator == TK_SLASH ||
         operator == TK_REM;
}

// SQLite's date functions return NULL for what they cannot read. Only a long format makes strftime() fail.
static int calls_date_function(sqlite3 *db, const Expr *call) {
  enum { kFormatBytesMax = 100 };
  const int count = call->x.pList == nullptr ? 0 : call->x.pList->nExpr;
  const FuncDef *function = sqlite3FindFunction(db, call->u.zToken, count, SQLITE_UTF8, 0);
  if (function == nullptr) return 0;
  void (*const code)(sqlite3_context *, int, sqlite3_value **) = function->xSFunc;
  if (code == strftimeFunc && count > 0) {
    const Expr *format = call->x.pList->a[0].pExpr;
    return format->op == TK_STRING && sqlite3Strlen30(format->u.zToken) <= kFormatBytesMax;
  }
  return code == unixepochFunc || code == juliandayFunc || code == dateFunc || code == timeFunc ||
         code == datetimeFunc || code == cdateFunc || code == ctimeFunc || code == ctimestampFunc;
}

// Whether this node of an expression is a step in computing a time, such as `unixepoch() - 3600`. Other constant
// expressions may fail, and SQLite computes them only when a row gets there: `secret <> 7 OR json('')` would
// show whether a hidden row has that value.
static int computes_time(const Walker *walker, const Expr *expression) {
  sqlite3 *db = walker->pParse->db;
  if (!has_rule(db, kRqliteTrustsDates)) return 0;
  if (expression->op == TK_FUNCTION) return calls_date_function(db, expression);
  return expression->op == TK_CAST || is_arithmetic(expression->op);
}

static int report_leak(Walker *walker) {
  walker->eCode = 1;
  return WRC_Abort;
}

static int find_leak(Walker *walker, Expr *expression) {
  const SrcItem *view = walker->u.pSrcItem;
  const int is_harmless = expression->op == TK_COLUMN
                              ? expression->iTable == view->iCursor && is_plain_column(view, expression->iColumn)
                              : never_fails(expression->op) && !ExprUseXSelect(expression);
  return is_harmless || computes_time(walker, expression) ? WRC_Continue : report_leak(walker);
}

static int find_fallible_expression(Walker *walker, Expr *expression) {
  const int op = expression->op;
  const int is_harmless = op == TK_COLUMN || op == TK_SELECT || op == TK_EXISTS || never_fails(op);
  return is_harmless || calls_current_user(walker, expression) ? WRC_Continue : report_leak(walker);
}

// An automatic index may compute virtual columns that the view does not name.
static int find_fallible_source(Walker *walker, Select *select) {
  for (int i = 0; i < select->pSrc->nSrc; i++) {
    const Table *table = select->pSrc->a[i].pSTab;
    if (table != nullptr && (IsVirtual(table) || (table->tabFlags & TF_HasVirtual) != 0)) return report_leak(walker);
  }
  return WRC_Continue;
}

// Looks for anything that may fail while SQLite chooses rows. A query's own results, order and groups do not count:
// SQLite computes them only for rows that meet all conditions.
typedef struct {
  Walker walker;  // first, so that its callbacks find the rest
  const SrcItem *view;
  int nodes_left;
} FailureSearch;

static int computes_without_failure(int operator) {
  switch (operator) {
    case TK_BITAND: case TK_BITOR: case TK_CASE: case TK_IF_NULL_ROW: case TK_SELECT: case TK_EXISTS:
      return 1;
    default:
      return is_arithmetic(operator) || never_fails(operator);
  }
}

static int search_expression(Walker *walker, Expr *expression) {
  FailureSearch *search = (FailureSearch *)walker;
  int is_harmless;
  if (expression->op != TK_COLUMN) {
    is_harmless = computes_without_failure(expression->op) || calls_current_user(walker, expression) ||
                  computes_time(walker, expression);
  } else if (expression->iTable == search->view->iCursor) {
    is_harmless = is_plain_column(search->view, expression->iColumn);
  } else {
    // It may belong to an outer query, whose sources are not searched.
    const Table *table = expression->y.pTab;
    is_harmless = table != nullptr && !IsVirtual(table) && (table->tabFlags & TF_HasVirtual) == 0;
  }
  return is_harmless && --search->nodes_left > 0 ? WRC_Continue : WRC_Abort;
}

static int search_sources(Walker *walker, Select *select) {
  return (select->selFlags & SF_Recursive) != 0 ? WRC_Abort : find_fallible_source(walker, select);
}

// Whether nothing can fail in the conditions and sources of `select`, apart from the source `view`.
static int chooses_rows_safely(const sqlite3 *db, Select *select, const SrcItem *view) {
  // SQLite asks again for each view of a join whenever it has merged one, and no budget counts that time.
  enum { kNodesMax = 2000 };
  FailureSearch search = {
      {.pParse = db->pParse, .xExprCallback = search_expression, .xSelectCallback = search_sources}, view, kNodesMax};
  Walker *walker = &search.walker;
  for (Select *part = select; part != nullptr; part = part->pPrior) {
    if (search_sources(walker, part) || sqlite3WalkExpr(walker, part->pWhere)) return 0;
    if (sqlite3WalkExpr(walker, part->pHaving)) return 0;
    for (int i = 0; i < part->pSrc->nSrc; i++) {
      const SrcItem *source = &part->pSrc->a[i];
      if (source != view && source->fg.isSubquery && sqlite3WalkSelect(walker, source->u4.pSubq->pSelect)) return 0;
    }
  }
  return 1;
}

// Whether the view computes its columns only for rows that it shows, and nothing else in it can fail.
static int hides_rows_safely(const sqlite3 *db, const SrcItem *view) {
  Select *select = view->u4.pSubq->pSelect;
  for (const Select *part = select; part != nullptr; part = part->pPrior) {
    if (part->pHaving != nullptr || part->pLimit != nullptr) return 0;
    if (part->pPrior != nullptr && part->op != TK_ALL) return 0;
  }
  return chooses_rows_safely(db, select, view);
}

// Whether the source has one row for each row of an ordinary table.
static int shows_all_rows(const SrcItem *source) {
  while (source->fg.isSubquery) {
    const Select *select = source->u4.pSubq->pSelect;
    if (select->pWhere != nullptr || select->pLimit != nullptr || select->pPrior != nullptr) return 0;
    if (select->pSrc->nSrc != 1) return 0;
    if ((select->selFlags & (SF_Aggregate | SF_Distinct)) != 0) return 0;
    source = &select->pSrc->a[0];
  }
  return IsOrdinaryTable(source->pSTab) && (source->pSTab->tabFlags & TF_HasVirtual) == 0;
}

// Whether the view needs no barrier in this query. SQLite works from the outside in, so the query already has the
// conditions that it gets from outer ones. Those that it may still get are in its sources and in HAVING.
static int may_merge(const sqlite3 *db, Select *query, const SrcItem *view) {
  if (!has_rule(db, kRqliteMergesViews)) return 0;
  // The right to read all tables does not cover every virtual one.
  Walker sources = {.xExprCallback = sqlite3ExprWalkNoop, .xSelectCallback = find_fallible_source};
  if (has_rule(db, kRqliteReadsAllTables) && !sqlite3WalkSelect(&sources, view->u4.pSubq->pSelect)) return 1;
  return shows_all_rows(view) || (hides_rows_safely(db, view) && chooses_rows_safely(db, query, view));
}

// Whether any condition may pass the barrier. Nothing in the view may fail for a hidden row: the condition would
// choose the rows that it fails for, and so reveal their values.
static int takes_conditions(const sqlite3 *db, const SrcItem *view) {
  if (has_rule(db, kRqliteMergesViews) && hides_rows_safely(db, view)) return 1;
  Walker walker = {
      .pParse = db->pParse, .xExprCallback = find_fallible_expression, .xSelectCallback = find_fallible_source};
  sqlite3WalkSelect(&walker, view->u4.pSubq->pSelect);
  return !walker.eCode;
}

// Whether this one may, to use an index. It must only compare plain columns.
static int is_leakproof(Parse *parse, Expr *condition, const SrcItem *view) {
  Walker walker = {.pParse = parse, .xExprCallback = find_leak, .u.pSrcItem = (SrcItem *)view};
  sqlite3WalkExpr(&walker, condition);
  return !walker.eCode;
}

static void report_virtual_row(sqlite3 *db, const VTable *instance, int argument_count, Mem *old_rowid) {
  const int operation = argument_count == 1                  ? SQLITE_DELETE
                        : (old_rowid->flags & MEM_Null) != 0 ? SQLITE_INSERT
                                                             : SQLITE_UPDATE;
  for (HashElem *each = sqliteHashFirst(&db->aDb[0].pSchema->tblHash); each != nullptr; each = each->next) {
    Table *table = sqliteHashData(each);
    if (!IsVirtual(table) || sqlite3GetVTable(db, table) != instance) continue;
    db->xVirtualRow(db->pPreUpdateArg, operation, table->zName);
    return;
  }
}

// `rights` is 0, or a sum of RqliteRights for the statements that are prepared from now on.
void rqlite_ask_for_rights(sqlite3 *db, int rights) { db->bAsksForRights = rights; }

// During a call of the authorizer: whether it is about the text of such a statement.
int rqlite_authorizes_own_text(sqlite3 *db) { return db->pParse != nullptr && is_own_text(db->pParse); }

// During a call of the authorizer: whether it is about a foreign key's action for such a statement. SQLite compiles
// that as a trigger without a name.
int rqlite_authorizes_key_action(sqlite3 *db) {
  const Parse *parse = db->pParse;
  if (parse == nullptr || parse->pTrigCoded == nullptr || parse->pTrigCoded->zName != nullptr) return 0;
  return is_own_text(sqlite3ParseToplevel(parse));
}

// During a call of the authorizer: whether the schema has a table or view of that name.
int rqlite_knows_table(sqlite3 *db, const char *name, const char *schema) {
  return sqlite3FindTable(db, name, schema) != nullptr;
}

// During a call of the authorizer: whether a virtual table compiles a statement for its shadow table.
int rqlite_authorizes_shadow_table(sqlite3 *db, const char *name) {
  const int is_nested = db->nVdbeExec > 0 || (db->pParse != nullptr && db->pParse->pOuterParse != nullptr);
  if (!is_nested) return 0;
  // sqlite3ShadowTableName() would allocate, which counts against the budget.
  for (HashElem *at = sqliteHashFirst(&db->aDb[0].pSchema->tblHash); at; at = sqliteHashNext(at)) {
    if (sqlite3IsShadowTableOf(db, sqliteHashData(at), name)) return 1;
  }
  return 0;
}

// The pre-update hook omits virtual tables. `hook` gets their rows, and that hook's argument.
void rqlite_virtual_row_hook(sqlite3 *db, void (*hook)(void *, int operation, const char *table)) {
  db->xVirtualRow = hook;
}

// During a call of either hook: whether a statement changes the row, and not the code that it calls.
int rqlite_changes_own_row(sqlite3 *db) { return db->nVdbeExec == 1; }

#endif
