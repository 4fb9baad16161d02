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

  keepsRows(`Knex's migrator cannot cascade: ${scheme}`, async (drop, t) => {
    const filename = at + (authToken ? '?authToken=' + authToken : '')
    const db = knex({ client: Dialect, connection: { filename }, useNullAsDefault: true })
    t.after(() => db.destroy())
    const parent = drop.split(' ').at(-1)
    const change = (table, options) => db.migrate.latest({ ...options, tableName: `${table}_migrations`,
      migrationSource: {
        getMigrations: async () => ['change'],
        getMigrationName: (name) => name,
        getMigration: async () => ({
          up: ({ schema }) => schema.alterTable(table, (it) => it.text('note').alter()), down() {} }) } })
    for (const table of [parent, `${parent}_child`]) await db.raw(`ALTER TABLE ${table} ADD note INT`)
    await change(`${parent}_child`)
    await assert.rejects(change(parent), /no-fk/)
    await change(parent, { disableTransactions: true })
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

for (const [name, key, steps] of [
  ['drop a parent and its child', 1, ['DROP TABLE harmless', 'DROP TABLE harmless_child']],
  ['restore the child rows itself', 1,
    ['CREATE TABLE harmless_copy AS SELECT * FROM harmless_child', 'DROP TABLE harmless',
      'CREATE TABLE harmless(id INTEGER PRIMARY KEY)', 'INSERT INTO harmless VALUES(1)',
      'INSERT INTO harmless_child SELECT * FROM harmless_copy', 'DROP TABLE harmless_copy']],
  ['rebuild a parent that no row refers to', null,
    ['CREATE TABLE harmless_new(id INTEGER PRIMARY KEY)', 'DROP TABLE harmless',
      'ALTER TABLE harmless_new RENAME TO harmless']]]) {
  test(`a transaction with the PRAGMA may ${name}`, async () => {
    const db = createClient({ url, authToken })
    await db.executeMultiple(`CREATE TABLE harmless(id INTEGER PRIMARY KEY); INSERT INTO harmless VALUES(1);
      CREATE TABLE harmless_child(p REFERENCES harmless ON DELETE CASCADE); INSERT INTO harmless_child VALUES(${key})`)
    const transaction = await db.transaction('write')
    for (const sql of [OFF, ...steps]) await transaction.execute(sql)
    await assert.doesNotReject(transaction.commit())
    await db.executeMultiple('DROP TABLE IF EXISTS harmless_child; DROP TABLE IF EXISTS harmless')
  })
}
