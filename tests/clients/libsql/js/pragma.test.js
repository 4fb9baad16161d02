// PRAGMA foreign_keys=OFF in a call of its own either lasts or fails, so no DROP TABLE cascades.

import { test } from 'node:test'
import assert from 'node:assert/strict'
import { createClient } from '@libsql/client'
import Dialect from '@libsql/knex-libsql'
import { connect } from '@tursodatabase/serverless'
import * as compat from '@tursodatabase/serverless/compat'
import knex from 'knex'
import Database from 'libsql'
import { authToken, socketUrls, url } from './server.js'

const OFF = 'PRAGMA foreign_keys=OFF'
let count = 0

/** Tests that `migrate`, which gets the DROP TABLE for a parent, keeps the child's row. */
function keepsRows(name, migrate) {
  test(name, async (t) => {
    const db = createClient({ url, authToken }), parent = `pragma_${count++}`
    await db.executeMultiple(`CREATE TABLE ${parent}(id INTEGER PRIMARY KEY); INSERT INTO ${parent} VALUES(1);
      CREATE TABLE ${parent}_child(p REFERENCES ${parent} ON DELETE CASCADE); INSERT INTO ${parent}_child VALUES(1)`)
    t.after(() => db.execute(`DROP TABLE ${parent}_child`))
    await migrate(`DROP TABLE ${parent}`, t)
    assert.equal((await db.execute(`SELECT * FROM ${parent}_child`)).rows.length, 1)
  })
}

for (const at of [url, socketUrls[0]]) {
  const scheme = at.split(':')[0]
  keepsRows(`@libsql/client needs the PRAGMA in the same call: ${scheme}`, async (drop, t) => {
    const db = createClient({ url: at, authToken })
    t.after(() => db.close())
    await assert.rejects(db.execute(OFF), /no-fk/)
    await assert.rejects(db.executeMultiple(`${OFF}; PRAGMA legacy_alter_table=ON;`), /no-fk/)
    await db.executeMultiple(`${OFF}; ${drop}`)
    assert.equal((await db.execute('PRAGMA foreign_keys')).rows[0][0], 1)
  })

  keepsRows(`/no-fk/ outlasts migrate(): ${scheme}`, async (drop, t) => {
    const db = createClient({ url: `${at}/no-fk/`, authToken })
    t.after(() => db.close())
    await db.migrate(['SELECT 1'])
    await db.execute(drop)
  })

  keepsRows(`Knex keeps the PRAGMA: ${scheme}`, async (drop, t) => {
    const filename = at + (authToken ? '?authToken=' + authToken : '')
    const db = knex({ client: Dialect, connection: { filename }, useNullAsDefault: true })
    t.after(() => db.destroy())
    await db.raw(OFF)
    await db.transaction((trx) => trx.raw(drop))
  })

  keepsRows(`/no-fk/ outlasts a connection's ON: ${scheme}`, async (drop, t) => {
    const filename = `${at}/no-fk/` + (authToken ? '?authToken=' + authToken : '')
    const db = knex({ client: Dialect, connection: { filename }, useNullAsDefault: true })
    t.after(() => db.destroy())
    await db.raw('PRAGMA foreign_keys=ON')
    await db.transaction((trx) => trx.raw(drop))
  })

  keepsRows(`Knex's migrator keeps the rows: ${scheme}`, async (drop, t) => {
    const filename = at + (authToken ? '?authToken=' + authToken : '')
    const db = knex({ client: Dialect, connection: { filename }, useNullAsDefault: true })
    t.after(() => db.destroy())
    const parent = drop.split(' ').at(-1)
    const change = (table, options) => db.migrate.latest({ tableName: `${table}_migrations`, ...options,
      migrationSource: {
        getMigrations: async () => ['change'],
        getMigrationName: (name) => name,
        getMigration: async () => ({
          up: ({ schema }) => schema.alterTable(table, (it) => it.text('note').alter()), down() {} }) } })
    for (const table of [parent, `${parent}_child`]) await db.raw(`ALTER TABLE ${table} ADD note INT`)
    await change(`${parent}_child`)
    await change(parent)
    assert.equal((await db(parent).columnInfo('note')).type.toLowerCase(), 'text')
    await change(parent, { disableTransactions: true, tableName: `${parent}_again` })
  })

  keepsRows(`the PRAGMA applies inside batch(): ${scheme}`, async (drop, t) => {
    const db = createClient({ url: at, authToken })
    t.after(() => db.close())
    await db.batch([OFF, drop], 'write')
  })
}

for (const [method, argument] of [['exec', OFF], ['pragma', 'foreign_keys=OFF']]) {
  keepsRows(`libsql needs /no-fk/ for ${method}()`, (drop) => {
    assert.throws(() => new Database(url, { authToken })[method](argument), /no-fk/)
    const db = new Database(`${url}/no-fk/`, { authToken })
    db[method](argument)
    db.transaction(() => db.exec(drop))()
  })

  keepsRows(`serverless keeps the PRAGMA of ${method}()`, async (drop) => {
    const db = connect({ url, authToken })
    await db[method](argument)
    await db.exec('SELECT 1')
    await db.transaction(() => db.exec(drop))()
  })
}

keepsRows('serverless needs /no-fk/ for transactionAsync()', (drop) =>
  connect({ url: `${url}/no-fk/`, authToken }).transactionAsync((tx) => tx.exec(drop))())

keepsRows('serverless/compat keeps the PRAGMA', async (drop) => {
  const db = compat.createClient({ url, authToken })
  await db.execute(OFF)
  await db.batch([drop], 'write')
})
