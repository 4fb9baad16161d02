// For src/storage/sqlite/files/pending_commits.h. sqlite.c includes this file after SQLite's source.
//
// Other connections ignore the frames beyond the header in shared memory, as they do those of an open
// transaction. So this connection may drop or rewrite them without asking any reader.

_Static_assert(sizeof(WalIndexHdr) == sizeof(uint32_t) * kRqliteWalHeaderWords, "the header has changed");

// Null until the connection has read the main database's WAL.
static Wal *wal_of(sqlite3 *database) {
  Wal *wal = sqlite3BtreePager(database->aDb[0].pBt)->pWal;
  return wal != nullptr && wal->nWiData > 0 && wal->apWiData[0] != nullptr ? wal : nullptr;
}

// SQLite marks all code that touches the WAL's index, because on Windows it catches page faults there.
#define IN_WAL_INDEX(wal, expression) \
  do {                                \
    VVA_ONLY((wal)->nSehTry++;)       \
    (expression);                     \
    VVA_ONLY((wal)->nSehTry--;)       \
  } while (0)

// With the pending commits.
static const volatile WalIndexHdr *newest_header(Wal *wal) {
  const volatile WalIndexHdr *header = nullptr;
  IN_WAL_INDEX(wal, header = walIndexHdr(wal));
  return header;
}

static int has_newest_header(Wal *wal) {
  return memcmp(&wal->hdr, (const void *)newest_header(wal), sizeof wal->hdr) == 0;
}

// SQLITE_BUSY: a reader has the lock for a moment.
static int take_write_lock(Wal *wal) {
  assert(!wal->writeLock);
  const int code = walLockExclusive(wal, WAL_WRITE_LOCK, 1);
  wal->writeLock = code == SQLITE_OK;
  return code;
}

static void release_write_lock(Wal *wal) {
  walUnlockExclusive(wal, WAL_WRITE_LOCK, 1);
  wal->writeLock = 0;
}

static u32 frames_in(const volatile void *header) { return ((const volatile WalIndexHdr *)header)->mxFrame; }

static void set_undo_point(struct RqlitePending *pending) {
  memcpy(pending->undo_point, pending->newest, sizeof(WalIndexHdr));
}

// The caller holds the write lock. A reader that finds the header torn takes that lock to look again, and would
// otherwise rebuild the index from the file.
static void publish(Wal *wal) {
  if (wal->pPending == nullptr) return;
  set_undo_point(wal->pPending);
  WalIndexHdr *shared = (WalIndexHdr *)wal->apWiData[0];
  // In the order of walIndexWriteHdr(), by which readers notice a torn header.
  memcpy(&shared[1], wal->pPending->newest, sizeof *shared);
  walShmBarrier(wal);
  memcpy(&shared[0], wal->pPending->newest, sizeof *shared);
}

// `goes_on`: `pending` has commits of another connection. Returns false if the database has no WAL.
int rqlite_hold_commits(sqlite3 *database, struct RqlitePending *pending, int goes_on) {
  Wal *wal = wal_of(database);
  if (wal == nullptr) return 0;
  if (!goes_on) {
    memcpy(pending->newest, (const void *)wal->apWiData[0], sizeof pending->newest);
    set_undo_point(pending);
  }
  wal->pPending = pending;
  return 1;
}

// SQLITE_BUSY: a reader has the write lock for a moment. Precondition: no transaction writes.
int rqlite_publish_commits(sqlite3 *database) {
  Wal *wal = wal_of(database);
  if (memcmp((const void *)wal->apWiData[0], wal->pPending->newest, sizeof(WalIndexHdr)) != 0) {
    const int code = take_write_lock(wal);
    if (code != SQLITE_OK) return code;
    publish(wal);
    release_write_lock(wal);
  }
  wal->pPending = nullptr;
  return SQLITE_OK;
}

void rqlite_set_undo_point(struct RqlitePending *pending) { set_undo_point(pending); }

// Returns whether there were any commits to undo. SQLite removes their frames from the index when it writes
// the next one, as it does after a writer has crashed.
int rqlite_undo_commits(sqlite3 *database) {
  Wal *wal = wal_of(database);
  struct RqlitePending *pending = wal->pPending;
  if (memcmp(pending->newest, pending->undo_point, sizeof(WalIndexHdr)) == 0) return 0;
  memcpy(pending->newest, pending->undo_point, sizeof(WalIndexHdr));
  memcpy(pending->newest + kRqliteWalHeaderWords, pending->undo_point, sizeof(WalIndexHdr));
  // Whoever rebuilds the index stops at a frame without a page number. The server never does that with these
  // frames, so an error does not matter.
  const u8 no_page[4] = {0};
  (void)sqlite3OsWrite(wal->pWalFd, no_page, sizeof no_page, walFrameOffset(frames_in(pending->newest) + 1, wal->szPage));
  return 1;
}

// The number of frames after the undo point, or after the last published commit.
uint32_t rqlite_pending_frames(sqlite3 *database, int after_undo_point) {
  const Wal *wal = wal_of(database);
  const struct RqlitePending *pending = wal->pPending;
  return frames_in(pending->newest) - frames_in(after_undo_point ? pending->undo_point : wal->apWiData[0]);
}

// Visits the page of each frame after the undo point, also of those that an open transaction has written.
void rqlite_written_pages(sqlite3 *database, void (*visit)(void *, uint32_t), void *visitor) {
  Wal *wal = wal_of(database);
  const u32 last = MAX(wal->writeLock ? wal->hdr.mxFrame : 0, frames_in(wal->pPending->newest));
  for (u32 frame = frames_in(wal->pPending->undo_point) + 1; frame <= last; frame++) {
    IN_WAL_INDEX(wal, visit(visitor, walFramePgno(wal, frame)));
  }
}

int rqlite_wal_page_bytes(sqlite3 *database) { return sqlite3BtreeGetPageSize(database->aDb[0].pBt); }

// Sets the bit of each frame from `first` on whose page a later frame has again, counting from 1.
static int find_obsolete_frames(Wal *wal, u32 first, Bitvec *obsolete, u32 *count) {
  Bitvec *pages = sqlite3BitvecCreate(SQLITE_MAX_PAGE_COUNT);
  int code = pages == nullptr ? SQLITE_NOMEM : SQLITE_OK;
  for (u32 frame = wal->hdr.mxFrame; code == SQLITE_OK && frame >= first; frame--) {
    volatile u32 *mapped = nullptr;  // walFramePgno() expects that this connection has used the block
    code = walIndexPage(wal, walFramePage(frame), &mapped);
    if (code != SQLITE_OK) break;
    const u32 page = walFramePgno(wal, frame);
    const int is_obsolete = sqlite3BitvecTest(pages, page);
    *count += is_obsolete;
    code = is_obsolete ? sqlite3BitvecSet(obsolete, frame - first + 1) : sqlite3BitvecSet(pages, page);
  }
  sqlite3BitvecDestroy(pages);
  return code;
}

// Moves the other frames down over the obsolete ones, as a single commit. There must be an obsolete one.
static int drop_frames(Wal *wal, u32 first, Bitvec *obsolete) {
  const int frame_bytes = WAL_FRAME_HDRSIZE + (int)wal->szPage;
  u8 *bytes = sqlite3_malloc(frame_bytes);
  if (bytes == nullptr) return SQLITE_NOMEM;
  const u32 last = wal->hdr.mxFrame;
  u32 frame = first;
  while (!sqlite3BitvecTest(obsolete, frame - first + 1)) frame++;
  wal->hdr.mxFrame = frame - 1;
  walCleanupHash(wal);
  // Each checksum continues that of the frame before, or of the WAL's header: "Database File Format", 4.1.
  const i64 checksum_at = frame == 1 ? 24 : walFrameOffset(frame - 1, wal->szPage) + 16;
  int code = sqlite3OsRead(wal->pWalFd, bytes, 8, checksum_at);
  wal->hdr.aFrameCksum[0] = sqlite3Get4byte(bytes);
  wal->hdr.aFrameCksum[1] = sqlite3Get4byte(bytes + 4);
  for (; code == SQLITE_OK && frame <= last; frame++) {
    if (sqlite3BitvecTest(obsolete, frame - first + 1)) continue;
    code = sqlite3OsRead(wal->pWalFd, bytes, frame_bytes, walFrameOffset(frame, wal->szPage));
    if (code != SQLITE_OK) break;
    const u32 page = sqlite3Get4byte(bytes);
    const u32 to = wal->hdr.mxFrame + 1;
    walEncodeFrame(wal, page, frame == last ? wal->hdr.nPage : 0, bytes + WAL_FRAME_HDRSIZE, bytes);
    code = sqlite3OsWrite(wal->pWalFd, bytes, frame_bytes, walFrameOffset(to, wal->szPage));
    if (code == SQLITE_OK) code = walIndexAppend(wal, to, page);
    wal->hdr.mxFrame = to;
  }
  sqlite3_free(bytes);
  if (code == SQLITE_OK) walIndexWriteHdr(wal);
  return code;
}

// Drops the obsolete ones among the last `frames` frames, if there are `obsolete_min` or more. It takes the write
// lock for that, unless the connection has it.
static int compact_frames(Wal *wal, u32 frames, u32 obsolete_min) {
  // A connection that has not read the newest commit yet cannot go on from it.
  if (!has_newest_header(wal)) return SQLITE_BUSY;
  const u32 first = wal->hdr.mxFrame - frames + 1;
  Bitvec *obsolete = sqlite3BitvecCreate(frames);
  u32 count = 0;
  int code = SQLITE_NOMEM;
  if (obsolete != nullptr) IN_WAL_INDEX(wal, code = find_obsolete_frames(wal, first, obsolete, &count));
  if (code == SQLITE_OK && count >= MAX(obsolete_min, 1)) {
    const int has_lock = wal->writeLock;
    if (!has_lock) code = take_write_lock(wal);
    if (code == SQLITE_OK) {
      IN_WAL_INDEX(wal, code = drop_frames(wal, first, obsolete));
      if (!has_lock) release_write_lock(wal);
    }
  }
  sqlite3BitvecDestroy(obsolete);
  return code;
}

// The same for frames that are pending. After an error other than SQLITE_BUSY, all of them are lost.
// Precondition: no transaction writes.
int rqlite_compact_wal(sqlite3 *database, uint32_t frames, uint32_t obsolete_min) {
  return compact_frames(wal_of(database), frames, obsolete_min);
}
