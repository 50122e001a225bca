import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { CollectionHealth } from '../../../../src/agent/collect/collection-health.ts'
import { PollGroup } from '../../../../src/agent/collect/poll-group.ts'
import { ThrottledLog } from '../../../../src/agent/collect/throttled-log.ts'
import { execCommand } from '../../../../src/agent/sources/exec.ts'
import type { Table } from '../../../../src/tables/core/table.ts'
import { freshFolder, recordingLog, sampleTable } from '../../../support/agent/helpers.ts'

const table: Table = {
  ...sampleTable('route', []),
  sources: [
    { argv: ['echo', '[]'], triggers: [], lists: { kind: 'ipv4-route', needed: ['dst'] } },
    { argv: ['true'], triggers: ['link'] },
  ],
  incremental: {
    groupKey: ({ dst }) => String(dst),
    applyEvent: (_, { item }) => [item],
    createRowBuilder: () => (name) => [{ name, size: 1 }],
  },
}
const added = (dst: string) => ({ kind: 'ipv4-route', op: 'added', item: { dst } }) as const

/** A table with room for two rows, which has been read. @param meanwhile is called in each reading */
async function followed(meanwhile: (group: PollGroup) => void = () => {}) {
  const told: unknown[] = []
  const readability = new CollectionHealth([table], () => {})
  const group: PollGroup = new PollGroup([table], {
    ...{
      timeoutMs: 60_000,
      maxRows: 2,
      health: readability,
      log: new ThrottledLog(recordingLog()),
      emit: () => {},
    },
    ordering: { waitForDependency: async () => {} },
    netlink: { isListening: true, drain: () => {} },
    sink: {
      beginSnapshot: () => ({ add: () => {}, end: () => meanwhile(group) }),
      update: (_, __, after) => void told.push(...after.map(({ name }) => name)),
    },
  })
  onTestFinished(() => group.stop())
  group.pollAll()
  await expect.poll(() => readability.unreadable).toEqual({})
  return { group, told, readability }
}

it('what the kernel says is told beside a port that never stops flapping', async () => {
  const { group, told } = await followed((own) => own.trigger(new Set(['link'])))
  group.enqueueEvents([added('a')])
  await expect.poll(() => told).toEqual(['a'])
})

it('a table that outgrows its room between two readings says so', async () => {
  const { group, readability } = await followed()
  group.enqueueEvents(['a', 'b', 'c'].map(added))
  await expect.poll(() => readability.leftOut).toEqual({ route: 1 })
})

it('a run ends though something survives the kill, and holds its output', async () => {
  const [pid, ending] = [join(freshFolder(), 'pid'), new AbortController()]
  const argv = ['setsid', '--fork', 'sh', '-c', `echo $$ > ${pid}; echo there; exec sleep 1000`]
  const outcome = await execCommand(argv, 60_000, ending.signal, {
    write: () => ending.abort(),
    end: () => {},
  })
  process.kill(Number(readFileSync(pid, 'utf8')), 'SIGKILL')
  expect(outcome.kind).toBe('failed')
})
