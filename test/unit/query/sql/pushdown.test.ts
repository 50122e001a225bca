import { DatabaseSync } from 'node:sqlite'
import { expect, it } from 'vitest'
import { findPushableConditions } from '../../../../src/query/sql/pushdown.ts'

const FIELDS = { hostname: 'text', prefix: 'text', metric: 'integer' } as const
const ROWS = ['a', 'B', 'b1', "it's", null].flatMap((hostname) =>
  ['x', 'y', '5', 5, null].flatMap((prefix) =>
    [0, 20, '20', null].map((metric) => ({ hostname, prefix, metric })),
  ),
)

function run(sql: string, rows: typeof ROWS): unknown[] {
  using database = new DatabaseSync(':memory:', { returnArrays: true })
  database.exec(`create table route (hostname text, prefix text, metric integer);
    create table link (hostname text, name text); insert into link values ('a', 'x'), ('c', 'y')`)
  const insert = database.prepare('insert into route values (:hostname, :prefix, :metric)')
  for (const row of rows) insert.run(row)
  return database
    .prepare(sql)
    .all()
    .map((row) => JSON.stringify(row))
    .sort()
}

it.each([
  ["select * from route where prefix = 'x'", 'prefix'],
  ["SELECT * FROM Route R WHERE r.\"Prefix\" == 'x' AND hostname IN ('a', 'it''s');", 'prefix hostname'],
  ["select count(*) from route where (metric = 20 and (prefix in ('5'))) group by hostname", 'metric prefix'],
  ["select * from route where hostname like 'b%' and prefix glob 'x*' order by 1 or 2", 'hostname prefix'],
  ["select * from route where hostname like '_1' and (prefix = 'x' or metric = 0)", 'hostname'],
  ["select * from route where metric is not distinct from 0 and prefix = 'x' -- or 1", 'prefix'],
  ["select * from route where metric between 0 and 5 and prefix = 'x'", 'prefix'],
  ["select * from link where hostname not in (select hostname from route where prefix = 'x')", 'prefix'],
  ["select * from link l left join route as r on l.name = r.prefix where r.hostname = 'a'", 'hostname'],
  ["select * from route full join link using (hostname) where route.prefix = 'x'", 'prefix'],
  ["select * from link, route where route.metric = 0 and link.hostname = 'a'", 'metric'],
  ["select * from route where prefix = 'x' or metric = 0", ''],
  ["select * from route where prefix = 'x' and metric = 0 or 1", ''],
  ["select * from route where not prefix = 'x'", ''],
  ["select * from route where prefix = 'x' = 0", ''],
  ["select * from route where prefix not in ('x') and hostname <> 'a' and metric <= 0", ''],
  ["select * from route where hostname = 'b' collate nocase", ''],
  ["select * from route where metric = '20' and prefix = 5", ''],
  ["select * from route where prefix in ('x', 'y' || '')", ''],
  ["select * from route where metric between 0 and prefix = 'x'", ''],
  ["select * from route where case when 1 and prefix = 'x' and 1 then 0 else 1 end", ''],
  ["select * from route where (select 1 where 1 and prefix = 'x') is null", ''],
  ["select * from route where /* prefix = 'x' and */ 1", ''],
  ["select count(*) filter (where prefix = 'x'), count(*) from route", ''],
  ["select * from route a, 'route' b where a.prefix = 'x' and a.metric = 0 and b.hostname = 'a'", ''],
  ["select hostname from route union select hostname from link where hostname = 'a'", ''],
  ["select * from link l left join route r using (hostname) where hostname = 'a'", ''],
  ["select * from route r, link route where route.hostname = 'a'", ''],
  ["select * from (select * from route limit 3) where prefix = 'y'", ''],
  ["with route as (select 'x' as prefix from main.route) select * from route where prefix = 'x'", ''],
])('%s has the same result if only the rows selected by [%s] are loaded', (sql, fields) => {
  const conditions = findPushableConditions(sql, 'route', FIELDS)
  expect(conditions.map(({ field }) => field).join(' ')).toBe(fields)
  const selected = ROWS.filter((row) =>
    conditions.every(({ field, mayMatch }) => mayMatch(row[field as keyof typeof row])),
  )
  expect(selected.length < ROWS.length).toBe(fields !== '')
  expect(run(sql, selected)).toEqual(run(sql, ROWS))
})
