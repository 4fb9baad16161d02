// For src/storage/sqlite/files/wal_lock.h. sqlite.c includes this file after SQLite's source.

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
