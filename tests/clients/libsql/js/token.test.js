// A JSON Web Token as authToken, of a user who may read and insert two rows of one table.

import { test } from 'node:test'
import assert from 'node:assert/strict'
import { createClient } from '@libsql/client'
import { authToken, jwt, socketUrls, url } from './server.js'

const ONE = 'INSERT INTO granted VALUES(1)'

for (const at of [url, ...socketUrls]) {
  test(`a token has the limits of its user: ${at.split(':')[0]}`, { skip: !jwt }, async (t) => {
    const admin = createClient({ url, authToken }), db = createClient({ url: at, authToken: jwt })
    t.after(() => db.close())
    await admin.executeMultiple('DROP TABLE IF EXISTS granted; CREATE TABLE granted(n)')
    await db.execute('PRAGMA foreign_keys=ON')
    await db.batch([ONE, ONE], 'write')
    await assert.rejects(db.execute('DELETE FROM granted'), { code: 'SQLITE_AUTH' })
    await assert.rejects(db.batch([ONE, ONE, ONE], 'write'), /max_rows/)
    await assert.rejects(db.executeMultiple(`${ONE}; ${ONE}; ${ONE}`), /max_rows/)
    const transaction = await db.transaction('write')
    await assert.rejects(transaction.batch([ONE, ONE, ONE]), /max_rows/)
    await assert.rejects(transaction.commit())
    assert.equal((await db.execute('SELECT * FROM granted')).rows.length, 2)
  })
}
