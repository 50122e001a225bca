import { mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { parquetMetadata, parquetReadObjects } from 'hyparquet'
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest'
import { runCommandLine } from '../../../src/cli/main.ts'
import { toErrorReply } from '../../../src/http/reply.ts'
import type { ShowRequest } from '../../../src/model/protocol/local-api.ts'
import { createLog } from '../../../src/platform/log.ts'
import { resolvePaths } from '../../../src/platform/paths.ts'
import { Daemon } from '../../support/cli/daemon.ts'
import { Program } from '../../support/cli/program.ts'
import { agent, FakeReader, HOUR, NOW, show } from '../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../support/query/history-fixture.ts'

const past = new HistoryFixture(NOW - 5 * HOUR)
const port = { interface: 'swp1', members: ['a', 'b'], learning: true }
past.add(NOW - 2000, 'leaf01', { link: { ...port, mtu: 1500 } })
past.add(NOW - 1000, 'leaf01', { link: { ...port, mtu: 9216 } })

let program: Program
let daemon: Daemon
let folder: string
let path: string
beforeAll(async () => {
  program = Program.make()
  daemon = await Daemon.listen(resolvePaths(program.root).netqdSocket, async ({ body }, response) => {
    const answer = await show(
      body as ShowRequest,
      new FakeReader([agent('leaf01')]),
      NOW,
      past.history,
    ).catch((error: unknown) => toErrorReply(error, createLog('netqd')))
    response.statusCode = 'status' in answer ? answer.status : 200
    response.end(answer.body)
  })
})
beforeEach(({ task }) => {
  folder = join(program.folder, task.id)
  mkdirSync(folder)
  path = join(folder, 'links.parquet')
})
afterAll(async () => {
  await daemon.close()
  program.remove()
  past.close()
})

const written = (sql: string, to = path) => program.run(['query', sql, 'parquet', to])
const file = () => new Uint8Array(readFileSync(path)).buffer

it('writes the answer with the types of its fields, and with what is to be known of it', async () => {
  const sql = `select interface, mtuBefore, mtuAfter / 1000.0 as k, membersAfter, learningAfter, lastChanged
    from link_changes order by lastChanged`
  const note = 'PAST: this is what changed in the last hour, as ts01 has it. Another while: between 3h and 2h'
  expect(await written(sql)).toEqual({ status: 0, out: `${path} has 2 rows.\n`, err: `${note}\n` })
  const same = { interface: 'swp1', membersAfter: ['a', 'b'], learningAfter: true }
  expect(await parquetReadObjects({ file: file() })).toEqual([
    { ...same, mtuBefore: null, k: 1.5, lastChanged: new Date(NOW - 2000) },
    { ...same, mtuBefore: 1500n, k: 9.216, lastChanged: new Date(NOW - 1000) },
  ])
  expect(parquetMetadata(file()).key_value_metadata).toEqual([{ key: 'netq.notes', value: note }])
})

it('writes the columns of an answer without rows, in the place of an earlier answer', async () => {
  writeFileSync(path, 'PAR1 of before')
  expect(await written('select hostname, asn from bgp')).toMatchObject({ out: `${path} has 0 rows.\n` })
  const [, ...columns] = parquetMetadata(file()).schema
  expect(columns.map(({ name, type }) => `${name} ${type}`)).toEqual(['hostname BYTE_ARRAY', 'asn INT64'])
})

it('replaces nothing else', async () => {
  writeFileSync(path, 'notes of the night')
  symlinkSync('/dev/null', join(folder, 'link'))
  for (const to of [path, join(folder, 'link'), folder])
    expect(await written('select 1', to)).toEqual({
      status: 1,
      out: '',
      err: `netq: ${to} is there, and is no file of Parquet, so nothing was written. Name another file.\n`,
    })
  expect(readFileSync(path, 'utf8')).toBe('notes of the night')
})

it.each([
  ['select nope from bgp', 'links.parquet', 'no such column: nope'],
  ["select 1 union all select printf('%.*c', 34000000, 'x')", 'links.parquet', 'The answer is not complete'],
  ['select 1', 'nowhere/links.parquet', 'links.parquet cannot be written ('],
])('writes nothing for %s to %s', async (sql, name, why) => {
  let said = ''
  const tell = async (text: unknown) => {
    said += text
  }
  const io = { out: tell, err: tell, confirm: async () => undefined }
  expect(
    await runCommandLine(['query', sql, 'parquet', join(folder, name)], { NETQ_ROOT: program.root }, io),
  ).toBe(1)
  expect(said).toContain(why)
  expect(readdirSync(folder)).toEqual([])
})
