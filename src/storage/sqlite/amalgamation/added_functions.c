// sqlite.c includes this file after SQLite's source. Any change of a charge needs a cluster level, as in meter.c.

#define sqlite3VdbeFuncName(call) ((call)->pFunc->zName)
#include "sqlite3_percentile.c"

int rqlite_has_function(sqlite3 *db, const char *name) {
  const int any_arguments = -2;
  return sqlite3FindFunction(db, name, any_arguments, SQLITE_UTF8, 0) != nullptr;
}

int rqlite_has_module(sqlite3 *db, const char *name) { return sqlite3HashFind(&db->aModule, name) != nullptr; }

void rqlite_forget_schema(sqlite3 *db) { sqlite3ResetAllSchemasOfConnection(db); }

// The values lie outside of registers. Each is sorted in the end, and in a window each moves the others.
static void charge_percentile(sqlite3_context *call) {
  const Percentile *values = sqlite3_aggregate_context(call, 0);
  sqlite3 *db = sqlite3_context_db_handle(call);
  if (values == nullptr || !counts(db) || !may_hold(db, (i64)(values->nAlloc * sizeof(double)))) return;
  db->meter.steps_to_check -= 4 + (values->bKeepSorted ? (i64)values->nUsed / 64 : 0);
}

// SQLite's quicksort takes quadratic time for some periodic values, and nothing can interrupt it. All members shuffle
// alike, because the order decides between 0.0 and -0.0.
static void shuffle_before_sort(sqlite3_context *call) {
  Percentile *values = sqlite3_aggregate_context(call, 0);
  u64 state = 0;
  for (u64 left = values != nullptr && !values->bSorted ? values->nUsed : 0; left > 1; left--) {
    state = state * 6364136223846793005u + 1442695040888963407u;  // Knuth's generator
    const u64 chosen = (state >> 32) * left >> 32;
    SWAP_DOUBLE(values->a[chosen], values->a[left - 1])
  }
}

static void add_to_percentile(sqlite3_context *call, int count, sqlite3_value **arguments) {
  percentStep(call, count, arguments);
  charge_percentile(call);
}

static void remove_from_percentile(sqlite3_context *call, int count, sqlite3_value **arguments) {
  shuffle_before_sort(call);
  percentInverse(call, count, arguments);
  charge_percentile(call);
}

static void show_percentile(sqlite3_context *call) {
  shuffle_before_sort(call);
  percentValue(call);
}

static void end_percentile(sqlite3_context *call) {
  shuffle_before_sort(call);
  percentFinal(call);
}

int rqlite_add_percentile(sqlite3 *db, const char *name, int arguments, int kind) {
  return sqlite3_create_window_function(db, name, arguments, SQLITE_UTF8 | SQLITE_INNOCUOUS, SQLITE_INT_TO_PTR(kind),
                                        add_to_percentile, end_percentile, show_percentile, remove_from_percentile,
                                        nullptr);
}

const char *rqlite_declared_type(sqlite3 *db, const char *name, const char *column) {
  Table *table = sqlite3FindTable(db, name, "main");
  const int at = table != nullptr && IsOrdinaryTable(table) ? sqlite3ColumnIndex(table, column) : -1;
  return at < 0 ? nullptr : sqlite3ColumnType(&table->aCol[at], "");
}

const char *rqlite_single_key(sqlite3 *db, const char *name) {
  Table *table = sqlite3FindTable(db, name, "main");
  if (table == nullptr || !IsOrdinaryTable(table)) return nullptr;
  if (HasRowid(table)) return sqlite3RowidAlias(table);
  const Index *key = sqlite3PrimaryKeyIndex(table);
  return key->nKeyCol == 1 ? table->aCol[key->aiColumn[0]].zCnName : nullptr;
}

static const char *type_of_first_argument(const Schema *schema, Pgno root_page) {
  for (HashElem *each = sqliteHashFirst(&schema->idxHash); each != nullptr; each = sqliteHashNext(each)) {
    const Index *index = sqliteHashData(each);
    if (index->tnum != root_page || index->aiColumn[0] != XN_EXPR) continue;
    const Expr *call = index->aColExpr->a[0].pExpr;
    const Expr *first = call->op == TK_FUNCTION && call->x.pList != nullptr ? call->x.pList->a[0].pExpr : nullptr;
    if (first == nullptr || first->op != TK_COLUMN || first->iColumn < 0) return nullptr;
    return sqlite3ColumnType(&index->pTable->aCol[first->iColumn], "");
  }
  return nullptr;
}

// SQLite computes a new entry in registers of its own, and names the first as the third operand of the insertion.
const char *rqlite_indexed_type(sqlite3_context *call) {
  const Vdbe *program = call->pVdbe;
  if (program == nullptr) return nullptr;
  const Op *own = &program->aOp[call->iOp];
  for (const Op *step = own; step < program->aOp + program->nOp; step++) {
    if (step->opcode != OP_IdxInsert || step->p3 != own->p3) continue;
    const VdbeCursor *index = program->apCsr[step->p1];
    if (index == nullptr || index->eCurType != CURTYPE_BTREE || index->isEphemeral || index->iDb != 0) return nullptr;
    return type_of_first_argument(program->db->aDb[0].pSchema, index->pgnoRoot);
  }
  return nullptr;
}

const char *rqlite_calling_sql(sqlite3_context *call) { return call->pVdbe != nullptr ? call->pVdbe->zSql : nullptr; }
