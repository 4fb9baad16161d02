// `libsql`, the client of Rust with the interface of better-sqlite3.

import { test } from 'node:test'
import assert from 'node:assert/strict'
import Database from 'libsql'
import { authToken, url } from './server.js'

test('statements and transactions', () => {
  const db = new Database(url, { authToken })
  db.exec('CREATE TABLE nt(id INTEGER PRIMARY KEY, x UNIQUE); INSERT INTO nt(x) VALUES(1);')
  const ins = db.prepare('INSERT INTO nt(x) VALUES(?)')
  assert.equal(ins.run(2).lastInsertRowid, 2)
  // With a statement that was prepared outside, the client would close its stream, and lose the transaction.
  const add = (x) => db.prepare('INSERT INTO nt(x) VALUES(?)').run(x)
  db.transaction(() => { add(3); add(4); })()
  assert.throws(() => db.transaction(() => { add(5); add(1); })(), /UNIQUE constraint failed/)
  assert.deepEqual(db.prepare('SELECT x FROM nt ORDER BY x').all().map((r) => r.x), [1, 2, 3, 4])
  db.close()
})
