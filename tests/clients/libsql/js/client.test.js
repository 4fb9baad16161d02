// @libsql/client, on which most mappers of JavaScript stand.

import { test } from 'node:test'
import assert from 'node:assert/strict'
import { createClient } from '@libsql/client/http'
import { authToken, barrier, outwaitTransactions, pause, url } from './server.js'

const open = (more) => createClient({ url, authToken, ...more })
const db = open()

test('values of all types come back as they were', async () => {
  const big = open({ intMode: 'bigint' })
  await db.execute('CREATE TABLE v(i INTEGER, r REAL, t TEXT, b BLOB, n)')
  const blob = new Uint8Array([0, 1, 254, 255])
  const ins = await big.execute({ sql: 'INSERT INTO v VALUES(?,?,?,?,?)', args: [9223372036854775807n, 1.5, 'žluť 🐎 "\u0001\n', blob, null] })
  assert.equal(ins.rowsAffected, 1)
  assert.equal(ins.lastInsertRowid, 1n)
  const { rows, columns, columnTypes } = await big.execute('SELECT * FROM v')
  assert.deepEqual(columns, ['i', 'r', 't', 'b', 'n'])
  assert.deepEqual(columnTypes, ['INTEGER', 'REAL', 'TEXT', 'BLOB', ''])
  assert.equal(rows[0].i, 9223372036854775807n)
  assert.equal(rows[0].r, 1.5)
  assert.equal(rows[0].t, 'žluť 🐎 "\u0001\n')
  assert.deepEqual(new Uint8Array(rows[0].b), blob)
  assert.equal(rows[0].n, null)
  const back = await db.execute({ sql: 'SELECT typeof(:a), typeof(@b), typeof($c), typeof(?4)', args: { a: 1, b: 'x', $c: true, '?4': 2.5 } })
  assert.deepEqual([...Object.values(back.rows[0])], ['real', 'text', 'integer', 'real'])
})

test('a batch is a transaction', async () => {
  await db.execute('CREATE TABLE b(id INTEGER PRIMARY KEY, x UNIQUE)')
  const r = await db.batch(['INSERT INTO b(x) VALUES(1)', ['INSERT INTO b(x) VALUES(?)', [2]], 'SELECT count(*) AS n FROM b'], 'write')
  assert.equal(r[2].rows[0].n, 2)
  await assert.rejects(db.batch(['INSERT INTO b(x) VALUES(3)', 'INSERT INTO b(x) VALUES(1)', 'INSERT INTO b(x) VALUES(4)'], 'write'),
    (e) => e.code === 'SQLITE_CONSTRAINT' && e.statementIndex === 1)
  assert.equal((await db.execute('SELECT count(*) AS n FROM b')).rows[0].n, 2)
  await db.migrate(['ALTER TABLE b ADD COLUMN y', 'UPDATE b SET y = x'])
})

test('interactive transactions: commit, rollback, an error in the middle', async () => {
  await db.execute('CREATE TABLE tx(id INTEGER PRIMARY KEY, x UNIQUE)')
  let tx = await db.transaction('write')
  const { lastInsertRowid } = await tx.execute('INSERT INTO tx(x) VALUES(1)')
  await tx.execute({ sql: 'INSERT INTO tx(x) VALUES(?)', args: [Number(lastInsertRowid) + 1] })
  assert.equal((await tx.execute('SELECT count(*) AS n FROM tx')).rows[0].n, 2)
  assert.equal((await db.execute('SELECT count(*) AS n FROM tx')).rows[0].n, 0, 'nobody else sees it')
  await tx.commit()
  tx = await db.transaction('write')
  await tx.execute('DELETE FROM tx')
  await tx.rollback()
  tx = await db.transaction('write')
  await tx.execute('INSERT INTO tx(x) VALUES(3)')
  await assert.rejects(tx.execute('INSERT INTO tx(x) VALUES(1)'), { code: 'SQLITE_CONSTRAINT' })
  await tx.execute('INSERT INTO tx(x) VALUES(4)')
  await tx.executeMultiple('INSERT INTO tx(x) VALUES(5); INSERT INTO tx(x) VALUES(6);')
  await tx.commit()
  assert.deepEqual((await db.execute('SELECT x FROM tx ORDER BY x')).rows.map((r) => r.x), [1, 2, 3, 4, 5, 6])
  tx = await db.transaction('read')
  assert.equal((await tx.execute('SELECT count(*) AS n FROM tx')).rows[0].n, 6)
  tx.close()
})

test('a second writer waits for the first, and sees what it wrote', async () => {
  await db.executeMultiple('CREATE TABLE turns(x); INSERT INTO turns VALUES(0)')
  const [first, second] = [await db.transaction('write'), await db.transaction('write')]
  await first.execute('UPDATE turns SET x = 1')
  const read = second.execute('SELECT x FROM turns')
  assert.equal(await Promise.race([read, pause(200)]), undefined)
  await first.commit()
  assert.equal((await read).rows[0].x, 1)
  await second.commit()
})

test('deferred transactions that insert into one table at once have no conflict', async () => {
  await db.executeMultiple(`CREATE TABLE crowd(id INTEGER PRIMARY KEY AUTOINCREMENT, name);
    CREATE TABLE hats(owner REFERENCES crowd, name)`)
  const allHaveInserted = barrier(8)
  const ids = await Promise.all(Array.from({ length: 8 }, async (_, i) => {
    const tx = await db.transaction('deferred')
    const { rows: [{ id }] } = await tx.execute({ sql: 'INSERT INTO crowd(name) VALUES(?) RETURNING id', args: [i] })
    await allHaveInserted()
    await tx.execute({ sql: 'INSERT INTO hats VALUES(?, ?)', args: [id, i] })
    await tx.commit()
    return id
  }))
  const { rows } = await db.execute('SELECT id, crowd.name, hats.name AS hat FROM crowd JOIN hats ON owner = id ORDER BY 2')
  assert.deepEqual(rows.map((row) => Array.from(row)), ids.map((id, i) => [id, i, i]))
})

test('a deferred writer does not wait, and the later commit of a conflict is SQLITE_BUSY', async () => {
  await db.executeMultiple('CREATE TABLE busy(x); INSERT INTO busy VALUES(0)')
  const both = [await db.transaction('write'), await db.transaction('deferred')]
  for (const [i, tx] of both.entries()) {
    await tx.execute('SELECT x FROM busy')
    await tx.execute({ sql: 'UPDATE busy SET x = ?', args: [i + 1] })
  }
  await both[0].commit()
  await assert.rejects(both[1].commit(), { code: 'SQLITE_BUSY' })
  assert.equal((await db.execute('SELECT x FROM busy')).rows[0].x, 1)
})

test('a token in both forms, a wrong one, and a user who may only read', { skip: !authToken && 'an open node' }, async () => {
  await db.execute('CREATE TABLE guarded(x)')
  const eve = open({ authToken: Buffer.from('eve:s3/@ü').toString('base64') })
  assert.deepEqual((await eve.execute('SELECT * FROM guarded')).rows, [])
  await assert.rejects(eve.execute('INSERT INTO guarded VALUES(1)'), { code: 'SQLITE_READONLY' })
  for (const wrong of ['mary:wrong', undefined]) {
    await assert.rejects(open({ authToken: wrong }).execute('SELECT 1'), (e) => e.cause.status === 401 || e.code === 'UNAUTHORIZED')
  }
})

test('a transaction that was left alone is rolled back', async () => {
  await db.execute('CREATE TABLE idle(x)')
  const tx = await db.transaction('write')
  await tx.execute('INSERT INTO idle VALUES(1)')
  await outwaitTransactions()
  await assert.rejects(tx.execute('INSERT INTO idle VALUES(2)'), { code: 'STREAM_EXPIRED' })
  await assert.rejects(tx.commit(), { code: 'STREAM_EXPIRED' })
  assert.ok(tx.closed)
  assert.equal((await db.execute('SELECT count(*) AS n FROM idle')).rows[0].n, 0)
})

test('settings in the URL', async () => {
  const checks = async (path) => (await open({ url: url + path }).execute('SELECT * FROM pragma_foreign_keys')).rows[0][0]
  assert.deepEqual(await Promise.all(['', '/no-fk/', '/level-none/', '/no-fk/level-strong/'].map(checks)), [1, 0, 1, 0])
})

test('scripts, errors, a large result', async () => {
  await db.executeMultiple(`CREATE TABLE s(x); -- a comment; with a semicolon
    CREATE TRIGGER st AFTER INSERT ON s WHEN new.x > 0 BEGIN UPDATE s SET x = -x; SELECT 1; END;
    BEGIN; INSERT INTO s VALUES(1); COMMIT;`)
  assert.equal((await db.execute('SELECT x FROM s')).rows[0].x, -1)
  await assert.rejects(db.execute('SELEC 1'), { code: 'SQLITE_ERROR', message: /syntax error/ })
  await assert.rejects(db.execute('SELECT 1; SELECT 2'), { code: 'SQL_MANY_STATEMENTS' })
  await assert.rejects(db.execute("ATTACH ':memory:' AS other"), { code: 'SQLITE_AUTH' })
  assert.equal((await db.execute('SELECT 9e999 AS x')).rows[0].x, Infinity)
  const r = await db.execute("WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n WHERE i<50000) SELECT i, 'row '||i AS t FROM n")
  assert.equal(r.rows.length, 50000)
  const many = await Promise.all(Array.from({ length: 50 }, (_, i) => db.execute({ sql: 'SELECT ? AS i', args: [i] })))
  assert.deepEqual(many.map((m) => m.rows[0].i), many.map((_, i) => i))
})
