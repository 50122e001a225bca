import { mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { parquetMetadata, parquetReadObjects } from 'hyparquet'
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest'
import { createLog } from '../../../../src/base/platform/log.ts'
import { resolvePaths } from '../../../../src/base/platform/paths.ts'
import { runCommandLine } from '../../../../src/cli/main.ts'
import { toErrorReply } from '../../../../src/http/reply.ts'
import type { QueryRequest } from '../../../../src/protocol/cluster/local-api.ts'
import { FakeDaemon } from '../../../support/cli/daemon.ts'
import { TestCheckout } from '../../../support/cli/program.ts'
import { agent, FakeReader, HOUR, NOW, show } from '../../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../../support/query/history-fixture.ts'

const fixture = new HistoryFixture(NOW - 5 * HOUR)
const port = { interface: 'swp1', members: ['a', 'b'], learning: true }
fixture.add(NOW - 2000, 'leaf01', { link: { ...port, mtu: 1500 } })
fixture.add(NOW - 1000, 'leaf01', { link: { ...port, mtu: 9216 } })

let checkout: TestCheckout
let daemon: FakeDaemon
let directory: string
let path: string
beforeAll(async () => {
  checkout = TestCheckout.create()
  daemon = await FakeDaemon.listen(resolvePaths(checkout.root).netqdSocket, async ({ body }, response) => {
    const result = await show(
      body as QueryRequest,
      new FakeReader([agent('leaf01')]),
      NOW,
      fixture.history,
    ).catch((error: unknown) => toErrorReply(error, createLog('netqd')))
    response.statusCode = 'status' in result ? result.status : 200
    response.end(result.body)
  })
})
beforeEach(({ task }) => {
  directory = join(checkout.directory, task.id)
  mkdirSync(directory)
  path = join(directory, 'links.parquet')
})
afterAll(async () => {
  await daemon.close()
  checkout.remove()
  fixture.close()
})

const exportTo = (sql: string, to = path) => checkout.run(['query', sql, 'parquet', to])
const file = () => new Uint8Array(readFileSync(path)).buffer

it('writes typed columns, and the warnings as metadata', async () => {
  const sql = `select interface, mtuBefore, mtuAfter / 1000.0 as k, membersAfter, learningAfter, lastChanged
    from link_changes order by lastChanged`
  const warning =
    'PAST: changes in the last hour (source: ts01). For another time range, add for example: between 3h and 2h'
  expect(await exportTo(sql)).toEqual({ status: 0, out: `Wrote 2 rows to ${path}.\n`, err: `${warning}\n` })
  const same = { interface: 'swp1', membersAfter: ['a', 'b'], learningAfter: true }
  expect(await parquetReadObjects({ file: file() })).toEqual([
    { ...same, mtuBefore: null, k: 1.5, lastChanged: new Date(NOW - 2000) },
    { ...same, mtuBefore: 1500n, k: 9.216, lastChanged: new Date(NOW - 1000) },
  ])
  expect(parquetMetadata(file()).key_value_metadata).toEqual([{ key: 'netq.notes', value: warning }])
})

it('writes the schema of an empty result, and overwrites an earlier export', async () => {
  writeFileSync(path, 'PAR1 of before')
  expect(await exportTo('select hostname, asn from bgp')).toMatchObject({ out: `Wrote 0 rows to ${path}.\n` })
  const [, ...columns] = parquetMetadata(file()).schema
  expect(columns.map(({ name, type }) => `${name} ${type}`)).toEqual(['hostname BYTE_ARRAY', 'asn INT64'])
})

it('overwrites nothing but Parquet files', async () => {
  writeFileSync(path, 'notes of the night')
  symlinkSync('/dev/null', join(directory, 'link'))
  for (const to of [path, join(directory, 'link'), directory])
    expect(await exportTo('select 1', to)).toEqual({
      status: 1,
      out: '',
      err: `netq: ${to} exists and is not a Parquet file. Nothing was written. Choose another path.\n`,
    })
  expect(readFileSync(path, 'utf8')).toBe('notes of the night')
})

it.each([
  ['select nope from bgp', 'links.parquet', 'no such column: nope'],
  [
    "select 1 union all select printf('%.*c', 34000000, 'x')",
    'links.parquet',
    'the query result is truncated',
  ],
  ['select 1', 'nowhere/links.parquet', 'links.parquet (ENOENT'],
])('writes nothing for %s to %s', async (sql, name, message) => {
  let output = ''
  const collect = async (text: unknown) => {
    output += text
  }
  const io = { out: collect, err: collect, confirm: async () => undefined }
  expect(
    await runCommandLine(['query', sql, 'parquet', join(directory, name)], { NETQ_ROOT: checkout.root }, io),
  ).toBe(1)
  expect(output).toContain(message)
  expect(readdirSync(directory)).toEqual([])
})
