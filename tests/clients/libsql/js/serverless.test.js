// @tursodatabase/serverless, which sends every statement to a cursor.

import { test } from 'node:test'
import assert from 'node:assert/strict'
import { connect } from '@tursodatabase/serverless'
import { createClient } from '@tursodatabase/serverless/compat'
import { authToken, url } from './server.js'

test('statements, a transaction, a batch, an error', async () => {
  const db = connect({ url, authToken })
  await db.exec('CREATE TABLE sv(id INTEGER PRIMARY KEY, x UNIQUE, b BLOB); CREATE TABLE sv2(y)')
  const st = await db.prepare('INSERT INTO sv(x, b) VALUES(?, ?)')
  const r = await st.run(['one', new Uint8Array([1, 255])])
  assert.equal(Number(r.lastInsertRowid), 1)
  const row = await (await db.prepare('SELECT * FROM sv WHERE x = ?')).get(['one'])
  assert.deepEqual([row.id, row.x, [...new Uint8Array(row.b)]], [1, 'one', [1, 255]])
  for await (const x of (await db.prepare('SELECT id FROM sv')).iterate()) assert.equal(x.id, 1)
  await db.transaction(async () => { await st.run(['two', null]); await st.run(['three', null]); })()
  await assert.rejects(db.transaction(async () => { await st.run(['four', null]); await st.run(['one', null]); })(), { code: 'SQLITE_CONSTRAINT' })
  assert.equal((await (await db.prepare('SELECT count(*) AS n FROM sv')).get()).n, 3)
  await db.batch(['INSERT INTO sv2 VALUES(1)', 'INSERT INTO sv2 VALUES(2)'])
  await db.close()
})

test('the face of @libsql/client', async () => {
  const db = createClient({ url, authToken })
  await db.execute('CREATE TABLE sc(x UNIQUE)')
  await db.batch(['INSERT INTO sc VALUES(1)', { sql: 'INSERT INTO sc VALUES(?)', args: [2] }], 'write')
  assert.equal((await db.execute('SELECT count(*) AS n FROM sc')).rows[0].n, 2)
  await assert.rejects(db.execute('INSERT INTO sc VALUES(1)'), { code: 'SQLITE_CONSTRAINT' })
  await db.executeMultiple('INSERT INTO sc VALUES(5); INSERT INTO sc VALUES(6);')
  db.close()
})
