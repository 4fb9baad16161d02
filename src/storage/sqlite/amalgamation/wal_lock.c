// For src/storage/sqlite/wal_lock.h. sqlite.c includes this file after SQLite's source.

// Takes all locks of the main database's WAL, or none. Returns whether it did.
int rqlite_lock_wal(sqlite3 *database) {
  Wal *wal = wal_of(database);
  return wal != 0 && walLockExclusive(wal, 0, SQLITE_SHM_NLOCK) == SQLITE_OK;
}

void rqlite_unlock_wal(sqlite3 *database) { walUnlockExclusive(wal_of(database), 0, SQLITE_SHM_NLOCK); }

// As the end of a checkpoint in the mode TRUNCATE. The caller holds all locks.
void rqlite_restart_wal(sqlite3 *database) {
  Wal *wal = wal_of(database);
  memcpy(&wal->hdr, (const void *)walIndexHdr(wal), sizeof wal->hdr);
  u32 salt;
  sqlite3_own_randomness(sizeof salt, &salt);
  walRestartHdr(wal, salt);
  // With an unchanged header, this connection would trust the old pages in its cache.
  memset(&wal->hdr, 0, sizeof wal->hdr);
}
