import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import type { TablePollGroup } from '../../../../src/agent/collect/poll-group.ts'
import type { RowSink } from '../../../../src/agent/pipeline-interfaces.ts'
import { execCommand } from '../../../../src/agent/sources/exec.ts'
import { LOCAL_NODE } from '../../../../src/agent/sources/node-access.ts'
import { readTableSource } from '../../../../src/agent/sources/read-source.ts'
import { parseJsonObjects } from '../../../../src/collect/linux/core/json.ts'
import { type LinuxTableDefinition, whenAllSilent } from '../../../../src/collect/linux/core/linux-table.ts'
import type { ExecSource } from '../../../../src/tables/core/source-definitions.ts'
import type { Row } from '../../../../src/tables/core/table.ts'
import { createTempDir, sampleTable } from '../../../support/agent/helpers.ts'
import { createPollGroup } from '../../../support/agent/poll-group.ts'

const table: LinuxTableDefinition = {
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
async function startGroup(onSnapshot: (group: TablePollGroup) => void = () => {}) {
  const emitted: unknown[] = []
  const sink: Partial<RowSink> = {
    beginSnapshot: () => ({ add: () => {}, end: () => onSnapshot(group) }),
    update: (_, __, after) => void emitted.push(...after.map(({ name }) => name)),
  }
  const netlink = { isListening: true, drain: () => {} }
  const { group, health } = createPollGroup(table, sink, { netlink, maxRows: 2 })
  group.pollAll()
  await expect.poll(() => health.unreadable).toEqual({})
  return { group, emitted, health }
}

it('applies netlink events even while a port flaps continuously', async () => {
  const { group, emitted } = await startGroup((self) => self.trigger(new Set(['link'])))
  group.enqueueEvents([added('a')])
  await expect.poll(() => emitted).toEqual(['a'])
})

it('reports rows dropped when events push a table over its limit', async () => {
  const { group, health } = await startGroup()
  group.enqueueEvents(['a', 'b', 'c'].map(added))
  await expect.poll(() => health.leftOut).toEqual({ route: 1 })
})

it('collects a table whose optional source fails, and makes no other table wait for that source', async () => {
  const links = sampleTable('link', ['echo', 'swp1 1'])
  const detail: ExecSource = {
    kind: 'exec',
    argv: ['false'],
    triggers: [],
    follows: 'link',
    isOptional: true,
  }
  const detailed = { ...links, sources: [...links.sources, detail] }
  const onRows = vi.fn()
  const { group, health } = createPollGroup(detailed, { onRows })
  group.pollAll()
  await expect.poll(() => health.unreadable).toEqual({})
  expect(onRows).toHaveBeenCalledWith(detailed, [{ name: 'swp1', size: 1 }])
  group.pollDependents('link')
  expect(group.hasPendingChanges(detailed)).toBe(false)
})

it.each(['streamed', 'parsed whole'])('reports a malformed entry of a table that is %s', async (mode) => {
  const argv = ['echo', '[{"dst":"a"},{"dst":"b" oops},{"dst":"c"}]']
  const streamed = { ...table, sources: [{ ...table.sources[0]!, argv }] }
  const whole: LinuxTableDefinition = {
    ...sampleTable('route', argv),
    parse: ([output]) => parseJsonObjects(output!, 'ip', ['dst']).map(({ dst }) => ({ name: String(dst) })),
  }
  const names: unknown[] = []
  const add = (rows: readonly Row[]) => void names.push(...rows.map(({ name }) => name))
  const onSkipped = vi.fn()
  const { group, health } = createPollGroup(mode === 'streamed' ? streamed : whole, {
    onSkipped,
    onRows: (_, rows) => add(rows),
    beginSnapshot: () => ({ add, end: () => {} }),
  })
  group.pollAll()
  await expect.poll(() => health.unreadable).toEqual({})
  expect([names, health.leftOut]).toEqual([['a', 'c'], { route: 1 }])
  expect([...onSkipped.mock.calls[0]![1]]).toEqual([expect.stringContaining('"b" oops')])
})

it('starts no script whose program is not installed', async () => {
  const source: ExecSource = { kind: 'exec', argv: ['echo'], triggers: [], requiresProgram: 'netq-no-such' }
  expect(await readTableSource(source, 60_000, new AbortController().signal)).toEqual({ kind: 'absent' })
})

it('does not report a program as removed that it first needs, and misses, later', async () => {
  let isNeeded = false
  const source: ExecSource = { kind: 'exec', argv: ['netq-no-such'], triggers: [], isNeeded: () => isNeeded }
  const onRows = vi.fn()
  const { group, health } = createPollGroup({ ...sampleTable('link', []), sources: [source] }, { onRows })
  group.pollAll()
  await expect.poll(() => onRows.mock.calls.length).toBe(1)
  isNeeded = true
  group.pollAll()
  await expect.poll(() => onRows.mock.calls.length).toBe(2)
  expect(health.unreadable).toEqual({})
})

it('follows a subject that comes and goes while its program is missing, with a fake kernel', async () => {
  let hasSubject = false
  // Of the calls into the node, only the question for the subject has a boolean result.
  const kernel = vi.spyOn(LOCAL_NODE, 'enter').mockImplementation((call) => {
    const result = call()
    return typeof result === 'boolean' ? hasSubject : result
  })
  onTestFinished(() => kernel.mockRestore())
  const source: ExecSource = {
    kind: 'exec',
    argv: ['netq-no-such'],
    triggers: ['link'],
    subject: 'wireguard',
  }
  const { group, health } = createPollGroup({ ...sampleTable('wireguard', []), sources: [source] }, {})
  group.pollAll()
  await expect.poll(() => health.unreadable).toEqual({})
  for (const [exists, unseen] of [
    [true, { wireguard: ['wireguard'] }],
    [false, {}],
  ] as const) {
    hasSubject = exists
    group.trigger(new Set(['link']))
    await expect.poll(() => health.unseen).toEqual(unseen)
    expect(health.unreadable).toEqual({})
  }
})

it('reports a daemon that gives no answer as unseen, while its table stays current', async () => {
  vi.stubEnv('NETQ_CONTAINER_ROLE', 'agent')
  onTestFinished(() => void vi.unstubAllEnvs())
  const silent = { ...sampleTable('ntp', ['true']), findUnanswered: whenAllSilent('host') }
  const { group, health } = createPollGroup(silent, { onRows: vi.fn() })
  group.pollAll()
  await expect.poll(() => [health.unseen, health.unreadable]).toEqual([{ ntp: ['host'] }, {}])
})

it('a command finishes even if a descendant survives the kill and holds its output open', async () => {
  const pid = join(createTempDir(), 'pid')
  const abortController = new AbortController()
  const argv = ['setsid', '--fork', 'sh', '-c', `echo $$ > ${pid}; echo there; exec sleep 1000`]
  const result = await execCommand({ argv }, 60_000, abortController.signal, {
    write: () => abortController.abort(),
    end: () => {},
  })
  process.kill(Number(readFileSync(pid, 'utf8')), 'SIGKILL')
  expect(result.kind).toBe('failed')
})
