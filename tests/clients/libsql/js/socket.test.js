// @libsql/client over WebSocket.

import { test } from 'node:test'
import assert from 'node:assert/strict'
import { createClient } from '@libsql/client/ws'
import { authToken, socketUrls } from './server.js'

for (const url of socketUrls) {
  const scheme = url.split(':')[0]
  function open(t, more) {
    const db = createClient({ url, authToken, ...more })
    t.after(() => db.close())
    return db
  }

  test(`${scheme}: values, a batch, a script, a large result`, async (t) => {
    const db = open(t, { intMode: 'bigint' }), table = `${scheme}_values`
    await db.executeMultiple(`CREATE TABLE ${table}(i UNIQUE, r, t, b, n); SELECT 1`)
    const args = [9223372036854775807n, 1.5, 'žluť 🐎', new Uint8Array([0, 255]).buffer, null]
    const insert = { sql: `INSERT INTO ${table} VALUES(?, ?, ?, ?, ?)`, args }
    await assert.rejects(db.batch([insert, insert], 'write'), { code: 'SQLITE_CONSTRAINT' })
    const [, { rows }] = await db.batch([insert, `SELECT * FROM ${table}`], 'write')
    assert.deepEqual(rows.map((row) => Array.from(row)), [args])
    const many = await db.execute('WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n WHERE i<10000) SELECT i FROM n')
    assert.equal(many.rows.length, 10000)
  })

  test(`${scheme}: transactions of one socket take turns, and a closed socket commits nothing`, async (t) => {
    const db = open(t), leaver = open(t), table = `${scheme}_counter`
    await db.executeMultiple(`CREATE TABLE ${table}(n); INSERT INTO ${table} VALUES(0)`)
    await (await leaver.transaction('write')).execute(`UPDATE ${table} SET n = 100`)
    leaver.close()
    await Promise.all(Array.from({ length: 8 }, async () => {
      const tx = await db.transaction('write')
      const { rows } = await tx.execute(`SELECT n FROM ${table}`)
      await tx.execute({ sql: `UPDATE ${table} SET n = ?`, args: [rows[0].n + 1] })
      await tx.commit()
    }))
    assert.equal((await db.execute(`SELECT n FROM ${table}`)).rows[0].n, 8)
  })

  test(`${scheme}: a wrong token, and a user who may only read`, { skip: !authToken && 'an open node' }, async (t) => {
    await assert.rejects(open(t, { authToken: 'mary:wrong' }).execute('SELECT 1'), { code: 'UNAUTHORIZED' })
    const eve = open(t, { authToken: 'eve:s3/@ü' })
    await assert.rejects(eve.execute('CREATE TABLE forbidden(x)'), { code: 'SQLITE_READONLY' })
  })
}
