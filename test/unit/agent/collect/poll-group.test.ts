import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { Readability } from '../../../../src/agent/collect/collection-health.ts'
import { Group } from '../../../../src/agent/collect/poll-group.ts'
import { Reporter } from '../../../../src/agent/collect/throttled-log.ts'
import { run } from '../../../../src/agent/sources/exec.ts'
import type { Table } from '../../../../src/tables/core/table.ts'
import { freshFolder, recordingLog, sampleTable } from '../../../support/agent/helpers.ts'

const table: Table = {
  ...sampleTable('route', []),
  sources: [
    { argv: ['echo', '[]'], triggers: [], lists: { kind: 'ipv4-route', needed: ['dst'] } },
    { argv: ['true'], triggers: ['link'] },
  ],
  followed: {
    nameOf: ({ dst }) => String(dst),
    after: (_, { item }) => [item],
    rowsWith: () => (name) => [{ name, size: 1 }],
  },
}
const added = (dst: string) => ({ kind: 'ipv4-route', op: 'added', item: { dst } }) as const

/** A table with room for two rows, which has been read. @param meanwhile is called in each reading */
async function followed(meanwhile: (group: Group) => void = () => {}) {
  const told: unknown[] = []
  const readability = new Readability([table], () => {})
  const group: Group = new Group([table], {
    ...{ timeoutMs: 60_000, most: 2, readability, reporter: new Reporter(recordingLog()), emit: () => {} },
    succession: { turnOf: async () => {} },
    kernel: { listening: true, fetch: () => {} },
    parts: {
      reading: () => ({ add: () => {}, end: () => meanwhile(group) }),
      change: (_, __, after) => void told.push(...after.map(({ name }) => name)),
    },
  })
  onTestFinished(() => group.stop())
  group.readAll()
  await expect.poll(() => readability.unreadable).toEqual({})
  return { group, told, readability }
}

it('what the kernel says is told beside a port that never stops flapping', async () => {
  const { group, told } = await followed((own) => own.trigger(new Set(['link'])))
  group.follow([added('a')])
  await expect.poll(() => told).toEqual(['a'])
})

it('a table that outgrows its room between two readings says so', async () => {
  const { group, readability } = await followed()
  group.follow(['a', 'b', 'c'].map(added))
  await expect.poll(() => readability.leftOut).toEqual({ route: 1 })
})

it('a run ends though something survives the kill, and holds its output', async () => {
  const [pid, ending] = [join(freshFolder(), 'pid'), new AbortController()]
  const argv = ['setsid', '--fork', 'sh', '-c', `echo $$ > ${pid}; echo there; exec sleep 1000`]
  const outcome = await run(argv, 60_000, ending.signal, { piece: () => ending.abort(), end: () => {} })
  process.kill(Number(readFileSync(pid, 'utf8')), 'SIGKILL')
  expect(outcome.kind).toBe('failed')
})
