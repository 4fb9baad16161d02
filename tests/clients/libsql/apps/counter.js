// Usage: node counter.js seconds url...
// 64 clients add to one row with Drizzle's transaction(), without retries. Prints the number of commits and their rate.

import { drizzle } from 'drizzle-orm/libsql'
import { integer, sqliteTable } from 'drizzle-orm/sqlite-core'

const [seconds, ...urls] = process.argv.slice(2)
const counter = sqliteTable('counter', { n: integer() })
const began = performance.now()
const elapsed = () => (performance.now() - began) / 1000
let commits = 0

await Promise.all(Array.from({ length: 64 }, async (_, i) => {
  const db = drizzle(urls[i % urls.length])
  for (; elapsed() < Number(seconds); commits++) {
    await db.transaction(async (tx) => {
      const [{ n }] = await tx.select().from(counter)
      await tx.update(counter).set({ n: n + 1 })
    })
  }
  db.$client.close()
}))
console.log(commits, Math.round(commits / elapsed()))
