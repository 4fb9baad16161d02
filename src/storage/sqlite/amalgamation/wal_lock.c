// What takes the locks of the WAL, mostly for src/storage/sqlite/files/wal_lock.h. sqlite.c includes this file
// after SQLite's source.

// Takes all locks of the main database's WAL, or none. Returns whether it did. Like SQLite, it never puts those
// of readers into one range with the others: entry_vfs.cc relies on that.
int rqlite_lock_wal(sqlite3 *database) {
  Wal *wal = wal_of(database);
  if (wal == nullptr || walLockExclusive(wal, 0, WAL_READ_LOCK(0)) != SQLITE_OK) return 0;
  if (walLockExclusive(wal, WAL_READ_LOCK(0), WAL_NREADER) == SQLITE_OK) return 1;
  walUnlockExclusive(wal, 0, WAL_READ_LOCK(0));
  return 0;
}

void rqlite_unlock_wal(sqlite3 *database) {
  Wal *wal = wal_of(database);
  walUnlockExclusive(wal, WAL_READ_LOCK(0), WAL_NREADER);
  walUnlockExclusive(wal, 0, WAL_READ_LOCK(0));
}

// As the end of a checkpoint in the mode TRUNCATE. The caller holds all locks.
void rqlite_restart_wal(sqlite3 *database) {
  Wal *wal = wal_of(database);
  memcpy(&wal->hdr, (const void *)newest_header(wal), sizeof wal->hdr);
  u32 salt;
  sqlite3_own_randomness(sizeof salt, &salt);
  wal->writeLock = 1;
  IN_WAL_INDEX(wal, walRestartHdr(wal, salt));
  wal->writeLock = 0;
  // With an unchanged header, this connection would trust the old pages in its cache.
  memset(&wal->hdr, 0, sizeof wal->hdr);
}

// As compact_frames() for published frames, which no checkpoint has seen. It holds all locks meanwhile.
// SQLITE_BUSY: a transaction is open, or memory is short, and nothing has changed. After any other error the WAL is
// lost, and the locks stay.
int rqlite_compact_published(sqlite3 *database, uint32_t frames, uint32_t obsolete_min) {
  Wal *wal = wal_of(database);
  if (wal->readLock >= 0 || !rqlite_lock_wal(database)) return SQLITE_BUSY;
  wal->writeLock = 1;
  const int code = compact_frames(wal, frames, obsolete_min);
  wal->writeLock = 0;
  if (code != SQLITE_OK && code != SQLITE_BUSY && !has_newest_header(wal)) return code;
  // As after a restart. A reader that cannot write the index needs a mark that is not beyond the end.
  volatile WalCkptInfo *info = nullptr;
  IN_WAL_INDEX(wal, info = walCkptInfo(wal));
  for (int i = 1; i < WAL_NREADER; i++) AtomicStore(&info->aReadMark[i], i == 1 ? 0 : READMARK_NOT_USED);
  rqlite_unlock_wal(database);
  return code == SQLITE_OK ? SQLITE_OK : SQLITE_BUSY;
}

// Locks the WAL's index as if this process were still creating it, or ends that. The SQLite of another process then
// waits for up to ten seconds. Returns false if one has the index open already.
int rqlite_keep_others_out(sqlite3 *database, int keeps) {
  const sqlite3_file *file = sqlite3PagerFile(sqlite3BtreePager(database->aDb[0].pBt));
  if (file->pMethods != &posixIoMethods) return 1;  // of a test
  struct flock lock = {
    .l_type = keeps ? F_WRLCK : F_RDLCK, .l_whence = SEEK_SET, .l_start = UNIX_SHM_DMS, .l_len = 1};
  return fcntl(((const unixFile *)file)->pShm->pShmNode->hShm, F_SETLK, &lock) == 0;
}
