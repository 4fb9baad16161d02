# Puts the calls of meter.c into SQLite's source.

replace_in_source("struct sqlite3 {\n" "struct sqlite3 {\n  struct RqliteMeter meter;\n")
replace_in_source("struct Vdbe {\n" "struct Vdbe {\n  int64_t nFreeSteps;\n")
replace_in_source("struct BtShared {\n" "struct BtShared {\n  int64_t nCharged;\n")
replace_in_source("struct Savepoint {\n" "struct Savepoint {\n  int64_t nCharged;\n")
replace_in_source("struct VdbeSorter {\n" "struct VdbeSorter {\n  int64_t nCharged;\n")

# Steps. No check is made at a statement's first instructions, whose steps it gets back if SQLite then
# prepares it again and begins anew. Nor at its last one, which may follow a commit.
replace_in_source("  p->minWriteFileFormat = 255;
  p->iStatement = 0;"
  "  p->minWriteFileFormat = 255;
  p->nFreeSteps = FREE_NESTED_STEPS;
  p->iStatement = 0;")
replace_in_source("  u32 colCacheCtr = 0;       /* Column cache counter */"
  "  u32 colCacheCtr = 0;
  int64_t *pSteps = steps_for(p);")
replace_in_source("    nVmStep++;\n"
  "    nVmStep++;
    if( (*pSteps -= 1 + kExtraSteps[pOp->opcode])<0 ){
      if( pOp->opcode!=OP_Init && pOp->opcode!=OP_Transaction && pOp->opcode!=OP_Halt
       && (pSteps = more_steps(p, pSteps))==0 ){
        rc = SQLITE_INTERRUPT;
        goto abort_due_to_error;
      }
    }
")
replace_in_source("    p->changeCntOn = 0;
  }
  if( rc ) goto abort_due_to_error;"
  "    p->changeCntOn = 0;
    *pSteps += nVmStep;
  }
  if( rc ) goto abort_due_to_error;")

replace_in_source("  rc = pModule->xFilter(pVCur, iQuery, pOp->p4.z, nArg, apArg);"
  "  end_free_steps(p);
  rc = pModule->xFilter(pVCur, iQuery, pOp->p4.z, nArg, apArg);")

# Instructions that take longer for larger values, or for more rows.
replace_in_source("  (*pCtx->pFunc->xSFunc)(pCtx, pCtx->argc, pCtx->argv);/* IMP: R-24505-23230 */"
  "  if( !call_function(p, pCtx) ){
    rc = SQLITE_INTERRUPT;
    goto abort_due_to_error;
  }
  SPEND_BYTES(pSteps, argument_bytes(pCtx) + result_bytes(pCtx));")
replace_in_source("  (pCtx->pFunc->xSFunc)(pCtx,pCtx->argc,pCtx->argv); /* IMP: R-24505-23230 */"
  "  (pCtx->pFunc->xSFunc)(pCtx,pCtx->argc,pCtx->argv);
  SPEND_BYTES(pSteps, argument_bytes(pCtx));")
replace_in_source("  if( encoding>SQLITE_UTF8 ) nByte &= ~1;
  pOut->z[nByte]=0;"
  "  SPEND_BYTES(pSteps, nByte);
  if( encoding>SQLITE_UTF8 ) nByte &= ~1;
  pOut->z[nByte]=0;")
replace_in_source("    Deephemeralize(pOut);
    if( (pOut->flags & MEM_Subtype)!=0 &&  (pOp->p5 & 0x0002)!=0 ){"
  "    Deephemeralize(pOut);
    if( (pOut->flags & (MEM_Str|MEM_Blob))!=0 ) SPEND_BYTES(pSteps, pOut->n);
    if( (pOut->flags & MEM_Subtype)!=0 &&  (pOp->p5 & 0x0002)!=0 ){")
replace_in_source("  Mem *pDest            /* Store the value into this register. */\n){"
  "  Mem *pDest,\n  int64_t *pSteps\n){")
replace_in_source("p->cacheCtr, colCacheCtr, pDest);" "p->cacheCtr, colCacheCtr, pDest, pSteps);")
replace_in_source("      pBuf = pCache->pCValue = sqlite3RCStrNew( len+3 );"
  "      SPEND_BYTES(pSteps, len);
      pBuf = pCache->pCValue = sqlite3RCStrNew( len+3 );")
replace_in_source("    rc = sqlite3VdbeMemFromBtree(pC->uc.pCursor, iOffset, len, pDest);"
  "    SPEND_BYTES(pSteps, len);
    rc = sqlite3VdbeMemFromBtree(pC->uc.pCursor, iOffset, len, pDest);")
replace_in_source("    rc = sqlite3BtreeCount(db, pCrsr, &nEntry);"
  "    rc = sqlite3BtreeCount(db, pCrsr, &nEntry);
    SPEND_BYTES(pSteps, nEntry);")

replace_in_source("  rc = sqlite3VdbeMemCast(pIn1, pOp->p2, encoding);"
  "  if( (pIn1->flags & (MEM_Str|MEM_Blob))!=0 ) SPEND_BYTES(pSteps, pIn1->n);
  rc = sqlite3VdbeMemCast(pIn1, pOp->p2, encoding);")
replace_in_source("    res = sqlite3MemCompare(pIn3, pIn1, pOp->p4.pColl);"
  "    if( (pIn1->flags & pIn3->flags & (MEM_Str|MEM_Blob))!=0 ) SPEND_BYTES(pSteps, MIN(pIn1->n, pIn3->n)/8);
    res = sqlite3MemCompare(pIn3, pIn1, pOp->p4.pColl);")

replace_in_source("  rc = sqlite3MemRealValueRC(pRec, &rValue);"
  "  charge_conversion(pRec);\n  rc = sqlite3MemRealValueRC(pRec, &rValue);")
replace_in_source("  rc = sqlite3MemRealValueRC(pMem, &pMem->u.r);"
  "  charge_conversion(pMem);\n  rc = sqlite3MemRealValueRC(pMem, &pMem->u.r);")

# Memory that the checks between instructions would miss.
replace_in_source("  nByte = pMem->n + pMem->u.nZero;\n  if( nByte<=0 ){"
  "  if( !may_expand(pMem) ) return fail_like_allocation(pMem);
  nByte = pMem->n + pMem->u.nZero;\n  if( nByte<=0 ){")
replace_in_source("    pcx = sqlite3VdbeFrameRestore(pFrame);"
  "    pcx = sqlite3VdbeFrameRestore(pFrame);\n    release_values(pFrame);")

# Functions that may compare each part of one argument with each part of another: instr(), replace(), LIKE and
# GLOB, trim(), unhex() and json_patch().
replace_in_source("memcmp(zHaystack, zNeedle, nNeedle)!=0" "bytes_differ(zHaystack, zNeedle, nNeedle)")
replace_in_source("memcmp(&zStr[i], zPattern, nPattern)" "bytes_differ(&zStr[i], zPattern, nPattern)")
replace_in_source("    if( c==matchAll ){  /* Match"
  "    if( !SPEND_WORK(1) ) return SQLITE_NOWILDCARDMATCH;
    if( c==matchAll ){  /* Match")
replace_in_source("        while( c2 && c2!=']' ){\n          if( c2=='-' && zPattern"
  "        while( c2 && c2!=']' && SPEND_WORK(1) ){\n          if( c2=='-' && zPattern")
replace_in_source("        if( i>=nChar ) break;" "        if( i>=nChar || !SPEND_WORK(i) ) break;")
replace_in_source("    if( tst==ch ) return 1;" "    if( tst==ch ) return 1;\n    if( !SPEND_WORK(1) ) break;")
replace_in_source("    iTCursor = iTStart;\n"
  "    if( !SPEND_WORK((pTarget->nBlob - iTStart)/256) ) return JSON_MERGE_BADPATCH;
    iTCursor = iTStart;\n")
replace_in_source("      iTLabel = iTCursor;\n"
  "      if( !SPEND_WORK(WORK_PER_STEP) ) return JSON_MERGE_BADPATCH;
      iTLabel = iTCursor;\n")

# SQLite checks the limit of a value only if its buffer is too small, which depends on the allocator.
replace_in_source("  if( nByte+nZero<=pOut->szMalloc-OVERRUN ){"
  "  SPEND_BYTES(pSteps, nByte);
  if( nByte+nZero>db->aLimit[SQLITE_LIMIT_LENGTH] ) goto too_big;
  if( nByte+nZero<=pOut->szMalloc-OVERRUN ){")
replace_in_source("p->nAlloc = sqlite3DbMallocSize(p->db, zNew);"
  "p->nAlloc = MIN((u32)sqlite3DbMallocSize(p->db, zNew), p->mxAlloc);")

# Members read the schema at different times, so the limit of one request must not apply to that.
replace_in_source("SQLITE_PRIVATE int sqlite3Init(sqlite3 *db, char **pzErrMsg){"
  "static int readSchemas(sqlite3 *db, char **pzErrMsg);
SQLITE_PRIVATE int sqlite3Init(sqlite3 *db, char **pzErrMsg){
  const int limit = db->aLimit[SQLITE_LIMIT_LENGTH];
  db->aLimit[SQLITE_LIMIT_LENGTH] = SQLITE_MAX_LENGTH;
  const int rc = readSchemas(db, pzErrMsg);
  db->aLimit[SQLITE_LIMIT_LENGTH] = limit;
  return rc;
}
static int readSchemas(sqlite3 *db, char **pzErrMsg){")

# Settings that would keep more in memory.
replace_in_source("SQLITE_PRIVATE int sqlite3TempInMemory(const sqlite3 *db){"
  "SQLITE_PRIVATE int sqlite3TempInMemory(const sqlite3 *db){
  if( limits_memory(db) ) return 0;")
replace_in_source("mxCache = MIN(mxCache, SQLITE_MAX_PMASZ);"
  "mxCache = MIN(mxCache, MIN(SQLITE_MAX_PMASZ, cache_bytes_max(db)));")

# Preparing. Each token of the text pays for what it usually becomes, so the limit is only for what goes beyond.
replace_in_source("  char *zErrMsg;       /* An error message */" "  char *zErrMsg;\n  int64_t nCompiledBytes;")
replace_in_source("    mxSqlLen -= n;"
  "    mxSqlLen -= n;
    if( tokenType!=TK_SPACE && tokenType!=TK_COMMENT ) charge_compiling(db, -(400 + 4*n));")
replace_in_source("sqlite3DbStrDup(db, pOldItem->z" "copy_name(db, pOldItem->z")
replace_in_source("  pNew = sqlite3DbMallocRawNN(db, sizeof(Expr)+nExtra);"
  "  charge_compiling(db, 80 + nExtra);
  pNew = sqlite3DbMallocRawNN(db, sizeof(Expr)+nExtra);")
replace_in_source("  /* Figure out where to write the new Expr structure. */"
  "  charge_compiling(db, 80 + (ExprHasProperty(p, EP_IntValue) || p->u.zToken==0 ? 0 : strlen(p->u.zToken)));")
replace_in_source("    Select *pNew = sqlite3DbMallocRawNN(db, sizeof(*p) );"
  "    charge_compiling(db, 400);
    Select *pNew = sqlite3DbMallocRawNN(db, sizeof(*p) );")
replace_in_source("    return growOp3(p, op, p1, p2, p3);
  }"
  "    return growOp3(p, op, p1, p2, p3);
  }
  charge_compiling(p->db, 48);")
replace_in_source("  Column *pCol,      /* The generated column */
  int regOut         /* Put the result in this register */
){"
  "  Column *pCol,
  int regOut
){
  if( pParse->db->mallocFailed ) return;")
# The schema in memory keeps these two, so only the first statement that needs them makes them.
replace_in_source("  return viewGetColumnNames(pParse, pTable);"
  "  const int64_t nBefore = exchange_compiled_bytes(pParse, 0);
  const int nErr = viewGetColumnNames(pParse, pTable);
  exchange_compiled_bytes(pParse, nBefore);
  return nErr;")
replace_in_source("        Trigger *pAct = fkActionTrigger(pParse, pTab, pFKey, pChanges);"
  "        const int64_t nBefore = exchange_compiled_bytes(pParse, 0);
        Trigger *pAct = fkActionTrigger(pParse, pTab, pFKey, pChanges);
        exchange_compiled_bytes(pParse, nBefore);")

# Disk space.
replace_in_source("        pNew->nDeferredCons = db->nDeferredCons;"
  "        pNew->nCharged = open_savepoint(db);
        pNew->nDeferredCons = db->nDeferredCons;")
replace_in_source("        db->nDeferredCons = pSavepoint->nDeferredCons;"
  "        undo_refunds(db, pSavepoint->nCharged);
        db->nDeferredCons = pSavepoint->nDeferredCons;")
replace_in_source("  assert( (flags & (BTREE_SAVEPOSITION|BTREE_APPEND|BTREE_PREFORMAT))==flags );"
  "  if( (flags & BTREE_PREFORMAT)==0 ){
    rc = charge_row(pCur->pBt, pCur->pKeyInfo==0, pCur->pKeyInfo ? pX->nKey : (i64)pX->nData + pX->nZero);
    if( rc ) return rc;
  }")
replace_in_source("  getCellInfo(pSrc);
  if( pSrc->info.nPayload<0x80 ){"
  "  getCellInfo(pSrc);
  if( charge_row(pBt, pDest->pKeyInfo==0, pSrc->info.nPayload) ) return SQLITE_INTERRUPT;
  if( pSrc->info.nPayload<0x80 ){")
replace_in_source("  if( sInfo.nLocal!=sInfo.nPayload ){ "
  "  refund_row(pPage, sInfo.nPayload); if( sInfo.nLocal!=sInfo.nPayload ){ ")
replace_in_source("  if( pCur->info.nLocal==nTotal ){"
  "  refund_row(pPage, nTotal);
  if( pCur->info.nLocal==nTotal ){")
replace_in_source("SQLITE_PRIVATE int sqlite3BtreeClose(Btree *p){
  BtShared *pBt = p->pBt;"
  "SQLITE_PRIVATE int sqlite3BtreeClose(Btree *p){
  BtShared *pBt = p->pBt;
  refund(p->db, &pBt->nCharged, pBt->nCharged);")
replace_in_source("  pSorter->list.szPMA += nPMA;"
  "  charge_sorter(pSorter, pVal->n);
  pSorter->list.szPMA += nPMA;")
replace_in_source("SQLITE_PRIVATE void sqlite3VdbeSorterReset(sqlite3 *db, VdbeSorter *pSorter){"
  "SQLITE_PRIVATE void sqlite3VdbeSorterReset(sqlite3 *db, VdbeSorter *pSorter){
  refund(db, &pSorter->nCharged, pSorter->nCharged);")
