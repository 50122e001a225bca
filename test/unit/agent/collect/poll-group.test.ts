import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { CollectionHealth } from '../../../../src/agent/collect/collection-health.ts'
import { PollGroup } from '../../../../src/agent/collect/poll-group.ts'
import { ThrottledLog } from '../../../../src/agent/collect/throttled-log.ts'
import { execCommand } from '../../../../src/agent/sources/exec.ts'
import type { LinuxTable } from '../../../../src/tables/linux/core/linux-table.ts'
import { createTempDir, recordingLog, sampleTable } from '../../../support/agent/helpers.ts'

const table: LinuxTable = {
  ...sampleTable('route', []),
  sources: [
    {
      kind: 'netlink',
      argv: ['echo', '[]'],
      triggers: [],
      objectKind: 'ipv4-route',
      requiredFields: ['dst'],
    },
    { kind: 'exec', argv: ['true'], triggers: ['link'] },
  ],
  incremental: {
    groupKey: ({ dst }) => String(dst),
    applyEvent: (_, { item }) => [item],
    createRowBuilder: () => (name) => [{ name, size: 1 }],
  },
}
const added = (dst: string) => ({ kind: 'ipv4-route', op: 'added', item: { dst } }) as const

/** Starts a group whose table is limited to two rows, and waits for its first snapshot. */
async function startGroup(onSnapshot: (group: PollGroup) => void = () => {}) {
  const emitted: unknown[] = []
  const health = new CollectionHealth([table], () => {})
  const group: PollGroup = new PollGroup([table], {
    ...{
      timeoutMs: 60_000,
      maxRows: 2,
      health: health,
      log: new ThrottledLog(recordingLog()),
      emit: () => {},
    },
    ordering: { waitForDependency: async () => {} },
    netlink: { isListening: true, drain: () => {} },
    sink: {
      beginSnapshot: () => ({ add: () => {}, end: () => onSnapshot(group) }),
      update: (_, __, after) => void emitted.push(...after.map(({ name }) => name)),
    },
  })
  onTestFinished(() => group.stop())
  group.pollAll()
  await expect.poll(() => health.unreadable).toEqual({})
  return { group, told: emitted, readability: health }
}

it('applies netlink events even while a port flaps continuously', async () => {
  const { group, told: emitted } = await startGroup((self) => self.trigger(new Set(['link'])))
  group.enqueueEvents([added('a')])
  await expect.poll(() => emitted).toEqual(['a'])
})

it('reports rows dropped when events push a table over its limit', async () => {
  const { group, readability: health } = await startGroup()
  group.enqueueEvents(['a', 'b', 'c'].map(added))
  await expect.poll(() => health.leftOut).toEqual({ route: 1 })
})

it('a command finishes even if a descendant survives the kill and holds its output open', async () => {
  const [pid, abortController] = [join(createTempDir(), 'pid'), new AbortController()]
  const argv = ['setsid', '--fork', 'sh', '-c', `echo $$ > ${pid}; echo there; exec sleep 1000`]
  const result = await execCommand({ argv }, 60_000, abortController.signal, {
    write: () => abortController.abort(),
    end: () => {},
  })
  process.kill(Number(readFileSync(pid, 'utf8')), 'SIGKILL')
  expect(result.kind).toBe('failed')
})
