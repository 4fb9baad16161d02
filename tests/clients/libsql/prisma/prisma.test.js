// Prisma, through its driver adapter for libSQL.

import { test } from 'node:test'
import assert from 'node:assert/strict'
import { createClient } from '@libsql/client/http'
import { PrismaLibSql } from '@prisma/adapter-libsql'
import { PrismaClient } from '@prisma/client'
import { authToken, barrier, url } from './server.js'

await createClient({ url, authToken }).executeMultiple(`
CREATE TABLE "User" ("id" INTEGER NOT NULL PRIMARY KEY AUTOINCREMENT, "email" TEXT NOT NULL, "joined" DATETIME NOT NULL DEFAULT CURRENT_TIMESTAMP,
  "balance" BIGINT NOT NULL DEFAULT 0, "photo" BLOB, "score" REAL, "active" BOOLEAN NOT NULL DEFAULT true);
CREATE TABLE "Post" ("id" INTEGER NOT NULL PRIMARY KEY AUTOINCREMENT, "title" TEXT NOT NULL, "authorId" INTEGER NOT NULL,
  CONSTRAINT "Post_authorId_fkey" FOREIGN KEY ("authorId") REFERENCES "User" ("id") ON DELETE CASCADE ON UPDATE CASCADE);
CREATE UNIQUE INDEX "User_email_key" ON "User"("email");`)
const open = () => new PrismaClient({ adapter: new PrismaLibSql({ url, authToken }) })
const db = open()

test('a nested write is one transaction, and all types come back', async () => {
  const u = await db.user.create({ include: { posts: true }, data: { email: 'a@x', balance: 9007199254740991n, photo: new Uint8Array([1, 2, 255]),
    score: 0.5, posts: { create: [{ title: 'one' }, { title: 'two' }] } } })
  assert.equal(u.posts.length, 2)
  const back = await db.user.findUniqueOrThrow({ where: { email: 'a@x' }, include: { posts: { orderBy: { id: 'asc' } } } })
  assert.deepEqual([back.balance, [...back.photo], back.score, back.active, back.posts.map((p) => p.title)], [9007199254740991n, [1, 2, 255], 0.5, true, ['one', 'two']])
  assert.ok(Math.abs(back.joined - Date.now()) < 60000)
})

test('transactions, interactive and in one piece', async () => {
  await db.$transaction(async (tx) => {
    const b = await tx.user.create({ data: { email: 'b@x' } })
    await tx.post.create({ data: { title: 'three', authorId: b.id } })
  })
  await assert.rejects(db.$transaction(async (tx) => { await tx.post.deleteMany(); throw new Error('no'); }), /no/)
  const [n, users] = await db.$transaction([db.post.count(), db.user.findMany()])
  assert.deepEqual([n, users.length], [3, 2])
  assert.equal((await db.post.createMany({ data: [{ title: 'x', authorId: 1 }, { title: 'y', authorId: 1 }] })).count, 2)
  assert.equal(Number((await db.$queryRaw`SELECT count(*) AS n FROM "Post"`)[0].n), 5)
})

test('foreign keys hold, and cascade', async () => {
  await assert.rejects(db.post.create({ data: { title: 'orphan', authorId: 999 } }), /FOREIGN KEY|Foreign key/)
  const { id } = await db.user.create({ data: { email: 'gone@x', posts: { create: { title: 'gone' } } } })
  await db.user.delete({ where: { id } })
  assert.equal(await db.post.count({ where: { title: 'gone' } }), 0)
})

test('a transfer that decides by what its update returns', async () => {
  await db.user.createMany({ data: [{ email: 'payer@x', balance: 30 }, { email: 'payee@x', balance: 0 }] })
  const pay = () => db.$transaction(async (tx) => {
    const payer = await tx.user.update({ where: { email: 'payer@x' }, data: { balance: { decrement: 20 } } })
    await tx.user.update({ where: { email: 'payee@x' }, data: { balance: { increment: 20 } } })
    if (payer.balance < 0) throw new Error('overdrawn')
  }, { isolationLevel: 'Serializable', maxWait: 10000, timeout: 10000 })
  await pay()
  await assert.rejects(pay(), /overdrawn/)
  const both = await db.user.findMany({ where: { email: { startsWith: 'paye' } }, orderBy: { id: 'asc' } })
  assert.deepEqual(both.map((user) => user.balance), [10n, 20n])
})

test('a list of writes is stored whole or not at all', async () => {
  const twice = [1, 2].map(() => db.user.create({ data: { email: 'twice@x' } }))
  await assert.rejects(db.$transaction(twice), /UNIQUE constraint failed/)
  assert.equal(await db.user.count({ where: { email: 'twice@x' } }), 0)
})

// One client has one transaction at a time, so these tests have several.
test('transactions that insert into one table at once have no conflict', async () => {
  const allHaveInserted = barrier(4)
  const made = await Promise.all([0, 1, 2, 3].map((i) => open().$transaction(async (tx) => {
    const user = await tx.user.create({ data: { email: `crowd${i}@x` } })
    await allHaveInserted()
    await tx.post.create({ data: { title: user.email, authorId: user.id } })
    return user
  }, { timeout: 30000 })))
  for (const { id, email } of made) {
    const user = await db.user.findUniqueOrThrow({ where: { id }, include: { posts: true } })
    assert.deepEqual([user.email, user.posts.map((post) => post.title)], [email, [email]])
  }
})

test('a conflict is SQLITE_BUSY, and the client goes on', async () => {
  const where = { email: 'b@x' }, other = open()
  await assert.rejects(db.$transaction(async (tx) => {
    const { balance } = await tx.user.findUniqueOrThrow({ where })
    await other.user.update({ where, data: { balance: 50 } })
    await tx.user.update({ where, data: { balance: balance + 1n } })
  }), { code: 'SQLITE_BUSY' })
  assert.equal((await db.$transaction((tx) => tx.user.findUniqueOrThrow({ where }))).balance, 50n)
})

test('the adapter cannot tell a duplicate, P2002, from other errors', async () => {
  await assert.rejects(db.user.create({ data: { email: 'a@x' } }), { code: 'P2039', message: /UNIQUE constraint failed/ })
})
