// Bounds the journal of savepoints, which SQLite calls the sub-journal. sqlite.c includes this file twice:
// before SQLite's source for the declarations, and after it.
//
// A record is a page's number and its earlier content. A rollback to a savepoint restores each page from its
// first record since that savepoint, and ignores the others.
#ifndef SQLITE_VERSION

struct Btree;
struct Pager;
static int open_journals(struct Btree *, int count);
static int drop_repeated_records(struct Pager *);

#else

// Opens the journals of savepoints and of a statement, up to `count`. Each dirty page may be evicted and get a
// record, which meter.c does not count. So these records stay within a part of the space that a budget leaves over.
static int open_journals(Btree *file, int count) {
  const int part_of_budget = 64;
  Pager *pager = file->pBt->pPager;
  if (count <= pager->nSavepoint) return SQLITE_OK;
  const i64 records = (i64)pager->nSubRec + pager->pPCache->nDirty;
  const i64 budget = file->db->meter.disk_bytes_max;  // 0 on a connection without a Meter
  if (budget != 0 && records * pager->pageSize > budget / part_of_budget && pagerUseWal(pager)) {
    pager->doNotSpill &= ~SPILLFLAG_OFF;
    const int code = sqlite3PagerFlush(pager);
    if (code != SQLITE_OK) return code;
  }
  return sqlite3PagerOpenSavepoint(pager, count);
}

static int move_record(Pager *pager, u32 from, u32 to, Pgno page) {
  const int page_bytes = (int)pager->pageSize;
  const i64 record_bytes = 4 + page_bytes;
  int code = sqlite3OsRead(pager->sjfd, pager->pTmpSpace, page_bytes, from * record_bytes + 4);
  if (code == SQLITE_OK) code = write32bits(pager->sjfd, to * record_bytes, page);
  if (code == SQLITE_OK) code = sqlite3OsWrite(pager->sjfd, pager->pTmpSpace, page_bytes, to * record_bytes + 4);
  return code;
}

// Called when a savepoint or a statement is released. Afterwards, the innermost savepoint has at most a
// quarter more records than the file had pages when it began. meter.c relies on that.
static int drop_repeated_records(Pager *pager) {
  const u32 records_min = 64;  // so that a small file does not get here at each release
  // A journal in memory is small, and cannot be overwritten.
  if (pager->nSavepoint == 0 || !isOpen(pager->sjfd) || sqlite3JournalIsInMemory(pager->sjfd)) return SQLITE_OK;
  const PagerSavepoint *innermost = &pager->aSavepoint[pager->nSavepoint - 1];
  if (pager->nSubRec - innermost->iSubRec <= (i64)innermost->nOrig + MAX(innermost->nOrig / 4, records_min)) {
    return SQLITE_OK;
  }
  Pgno pages = 0;  // no rollback restores a later one
  for (int i = 0; i < pager->nSavepoint; i++) pages = MAX(pages, pager->aSavepoint[i].nOrig);
  Bitvec *seen = sqlite3BitvecCreate(pages);
  int code = seen == nullptr ? SQLITE_NOMEM : SQLITE_OK;
  u32 kept = innermost->iSubRec;
  for (u32 record = kept; code == SQLITE_OK && record < pager->nSubRec; record++) {
    u32 page;
    code = read32bits(pager->sjfd, record * (4 + pager->pageSize), &page);
    if (code != SQLITE_OK || page == 0 || page > pages || sqlite3BitvecTest(seen, page)) continue;
    code = sqlite3BitvecSet(seen, page);
    if (code == SQLITE_OK && kept < record) code = move_record(pager, record, kept, page);
    kept++;
  }
  sqlite3BitvecDestroy(seen);
  if (code == SQLITE_OK) pager->nSubRec = kept;
  // After a failed write, no savepoint may restore a torn record.
  return pager_error(pager, code);
}

#endif
