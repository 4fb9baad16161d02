// Drizzle. Its tests build on each other: the first one makes the tables.

import { test } from 'node:test'
import assert from 'node:assert/strict'
import fs from 'node:fs'
import { tmpdir } from 'node:os'
import { eq, relations, sql, TransactionRollbackError } from 'drizzle-orm'
import { drizzle } from 'drizzle-orm/libsql'
import { migrate } from 'drizzle-orm/libsql/migrator'
import { integer, sqliteTable, text } from 'drizzle-orm/sqlite-core'
import { authToken, pause, url, writePastLock } from './server.js'

const users = sqliteTable('users', {
  id: integer().primaryKey({ autoIncrement: true }),
  name: text().notNull(),
  born: integer({ mode: 'timestamp' }),
  settings: text({ mode: 'json' }),
})
const posts = sqliteTable('posts', {
  id: integer().primaryKey(),
  title: text().notNull(),
  author: integer().notNull().references(() => users.id),
})
const schema = {
  users,
  posts,
  postsOfUser: relations(users, ({ many }) => ({ posts: many(posts) })),
  userOfPost: relations(posts, ({ one }) => ({ user: one(users, { fields: [posts.author], references: [users.id] }) })),
}
const db = drizzle({ connection: { url, authToken }, schema })

const breaksConstraint = (error) => (error.cause?.code ?? error.code).startsWith('SQLITE_CONSTRAINT')

/** Applies those of the first `count` migrations that the database lacks. */
async function migrateTo(database, count) {
  const folder = fs.mkdtempSync(`${tmpdir()}/drizzle-`)
  try {
    fs.cpSync('migrations', folder, { recursive: true })
    const entries = fs.readdirSync('migrations').sort().slice(0, count)
      .map((file, idx) => ({ idx, when: idx + 1, tag: file.replace('.sql', ''), breakpoints: true }))
    fs.mkdirSync(`${folder}/meta`)
    fs.writeFileSync(`${folder}/meta/_journal.json`, JSON.stringify({ entries }))
    await migrate(database, { migrationsFolder: folder })
  } finally {
    fs.rmSync(folder, { recursive: true })
  }
}

test('a migration rebuilds a table that others refer to, as on a local database', async () => {
  async function outcome(database) {
    await migrateTo(database, 1)
    await database.insert(users).values([{ name: 'ann', born: new Date(1e12), settings: { dark: true } }, { name: 'al' }])
    await database.insert(posts).values([{ title: 'one', author: 1 }, { title: 'two', author: 1 }, { title: 'his', author: 2 }])
    await migrateTo(database, 2)
    await migrateTo(database, 2)
    assert.equal(await database.$count(posts), 3, 'dropping the old table does not cascade')
    await assert.rejects(database.insert(posts).values({ title: 'orphan', author: 9 }), breaksConstraint)
    await assert.rejects(database.insert(users).values({ name: '' }), breaksConstraint)
    await database.delete(users).where(eq(users.name, 'al'))
    assert.equal(await database.$count(posts), 2, 'deleting from the new one does')
    return Promise.all([
      "SELECT name, sql FROM sqlite_master WHERE tbl_name IN ('users', 'posts', '__new_users') ORDER BY name",
      "SELECT * FROM sqlite_sequence WHERE name LIKE '%users'",
      'SELECT * FROM users', 'SELECT * FROM posts', 'SELECT * FROM __drizzle_migrations', 'PRAGMA foreign_key_check(posts)',
    ].map((query) => database.all(sql.raw(query))))
  }
  assert.deepEqual(await outcome(db), await outcome(drizzle(':memory:')))
})

test('relations, JSON and dates', async () => {
  const [ann] = await db.query.users.findMany({ with: { posts: true } })
  assert.deepEqual(ann.posts.map((post) => post.title), ['one', 'two'])
  assert.deepEqual(ann.settings, { dark: true })
  assert.equal(ann.born.getTime(), 1e12)
})

test('a transaction returns a value, nests, and rolls back', async () => {
  const bob = await db.transaction(async (tx) => {
    const [{ id }] = await tx.insert(users).values({ name: 'bob' }).returning()
    await tx.transaction((inner) => inner.insert(posts).values({ title: 'three', author: id }))
    await assert.rejects(tx.transaction(async (inner) => {
      await inner.delete(posts)
      inner.rollback()
    }), TransactionRollbackError)
    return tx.query.users.findFirst({ where: eq(users.id, id), with: { posts: true } })
  }, { behavior: 'immediate' })
  assert.deepEqual(bob.posts.map((post) => post.title), ['three'])
  await assert.rejects(db.transaction(async (tx) => {
    await tx.delete(posts)
    if (await tx.$count(posts) === 0) tx.rollback()
  }), TransactionRollbackError)
  assert.equal(await db.$count(posts), 3)
})

test('a batch is stored whole or not at all', async () => {
  const rename = (from, to) => db.update(users).set({ name: to }).where(eq(users.name, from))
  await assert.rejects(db.batch([db.delete(posts), rename('bob', 'ann')]), breaksConstraint)
  const [, all] = await db.batch([rename('bob', 'eve'), db.query.users.findMany({ with: { posts: true } })])
  assert.deepEqual(all.map((user) => [user.name, user.posts.length]), [['ann', 2], ['eve', 1]])
})

test('transactions that insert into one table at once have no conflict', async () => {
  const made = await Promise.all(Array.from({ length: 8 }, (_, i) => db.transaction(async (tx) => {
    const [user] = await tx.insert(users).values({ name: `crowd ${i}` }).returning()
    await tx.insert(posts).values({ title: user.name, author: user.id })
    return user
  })))
  for (const { id, name } of made) {
    const user = await db.query.users.findFirst({ where: eq(users.id, id), with: { posts: true } })
    assert.deepEqual([user.name, user.posts.map((post) => post.title)], [name, [name]])
  }
})

test('transactions that change one row at once need no retries', async () => {
  const [{ id }] = await db.insert(users).values({ name: 'counter', settings: { count: 0 } }).returning()
  const count = async (from) => (await from.query.users.findFirst({ where: eq(users.id, id) })).settings.count
  await Promise.all(Array.from({ length: 16 }, async () => {
    const own = drizzle({ connection: { url, authToken }, schema })
    for (let i = 0; i < 3; i++) {
      await own.transaction(async (tx) => tx.update(users).set({ settings: { count: await count(tx) + 1 } }).where(eq(users.id, id)))
    }
  }))
  assert.equal(await count(db), 48)
})

test('no commit fails beside single statements on the same row', async () => {
  const [{ id }] = await db.insert(users).values({ name: 'shared', settings: { count: 0 } }).returning()
  const row = eq(users.id, id)
  const count = async (from) => (await from.query.users.findFirst({ where: row })).settings.count
  let singles = 0, transactions = 0
  const sendSingles = async () => {
    for (; singles < 60; singles++) {
      await Promise.all([pause(50), db.update(users).set({ settings: sql`json_set(settings, '$.count', (settings ->> 'count') + 1)` }).where(row)])
    }
  }
  const sendTransactions = async () => {
    for (; singles < 60; transactions++) {
      await db.transaction(async (tx) => {
        const before = await count(tx)
        await pause(10)
        await tx.update(users).set({ settings: { count: before + 1 } }).where(row)
      })
    }
  }
  await Promise.all([sendSingles(), sendTransactions(), sendTransactions()])
  assert.equal(await count(db), singles + transactions)
})

test("a conflict with a write of rqlite's API is SQLITE_BUSY", async () => {
  await assert.rejects(db.transaction(async (tx) => {
    const count = await tx.$count(posts)
    await writePastLock("INSERT INTO posts(title, author) VALUES('between', 1)")
    await tx.update(users).set({ settings: { count } })
  }), { code: 'SQLITE_BUSY' })
})
