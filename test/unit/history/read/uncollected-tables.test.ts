import { describe, expect, it, onTestFinished } from 'vitest'
import { PLACEHOLDER_AGENT_STATUS } from '../../../../src/history/ingest/agent-status-recorder.ts'
import { PROTOCOL_VERSION } from '../../../../src/protocol/core/version.ts'
import { checkNames } from '../../../../src/protocol/query/check-specs.ts'
import { addUncollectedTables } from '../../../../src/protocol/query/uncollected-tables.ts'
import { findTable, tables } from '../../../../src/tables/index.ts'
import type { FakeNetwork } from '../../../support/query/fake-network.ts'
import { HOUR, NOW } from '../../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../../support/query/history-fixture.ts'
import { twoSites } from '../../../support/query/tunnel-network.ts'
import { leafSpine } from '../../query/trace/helpers.ts'

const START = NOW - 2 * HOUR
const AROUND = { around: true, 'text-time': '1h', json: true } as const
const TRACE = { ip: '10.1.2.101', source: 'server01' }

const toInfo = (version: string, protocol?: number) => ({
  ...PLACEHOLDER_AGENT_STATUS.info,
  version,
  ...(protocol && { protocol }),
})

/** Records a network as agents of a release would have, and returns a function that queries that time. */
function recordNetwork(network: FakeNetwork, version: string, protocol?: number) {
  const history = new HistoryFixture(START)
  onTestFinished(() => history.close())
  const info = toInfo(version, protocol)
  const { notProvided = [] } = addUncollectedTables(info)
  const collected = tables.filter(({ name }) => !notProvided.includes(name))
  for (const host of network.agents.keys()) {
    const listRows = (name: string) =>
      network.rows(name).flatMap(({ hostname, row }) => (hostname === host ? [row] : []))
    history.add(START, host, Object.fromEntries(collected.map(({ name }) => [name, listRows(name)])))
    history.file.agents.add(host, START + 1, JSON.stringify({ ...PLACEHOLDER_AGENT_STATUS, info }))
  }
  const store = history.history.openAt(NOW - HOUR, NOW)
  return async (question: string, args = {}) =>
    JSON.parse((await history.query({ question, args: { ...AROUND, ...args } }, store, NOW - HOUR)).body)
}

it('names only tables that exist', () => {
  const { notProvided = [] } = addUncollectedTables(toInfo('0.1.0'))
  expect(notProvided).toContain('ruleset')
  expect(notProvided.filter((name) => !findTable(name))).toEqual([])
})

it('leaves the status of a current agent alone, and that of a host without a heartbeat', () => {
  for (const info of [toInfo('0.5.0', 22), toInfo('0.6.0', PROTOCOL_VERSION), toInfo('')])
    expect(addUncollectedTables(info)).toBe(info)
})

describe.each([
  ['0.1.0', undefined],
  ['0.2.0', 7],
  ['0.3.0', 14],
  ['0.4.0', 18],
])('the history of agents of %s', (version, protocol) => {
  it('fails no check that passes with current agents', async () => {
    for (const create of [leafSpine, () => twoSites('wireguard', true)]) {
      const old = recordNetwork(create(), version, protocol)
      const current = recordNetwork(create(), '0.5.0', 22)
      for (const name of checkNames.filter((one) => one !== 'cluster')) {
        const { verdict } = await old(`check-${name}`)
        const expected = await current(`check-${name}`)
        expect([expected.verdict, 'unknown'], name).toContain(verdict)
      }
    }
  })

  it('has the paths, and warns if the rules were not collected', async () => {
    const result = await recordNetwork(leafSpine(), version, protocol)('trace', TRACE)
    expect(result.paths.length).toBeGreaterThan(0)
    expect(JSON.stringify(result).includes('filter-unreadable')).toBe((protocol ?? 0) < 14)
  })
})

it('a table that was not collected passes no check, and does not look empty', async () => {
  const network = twoSites('wireguard', true)
  expect((await recordNetwork(network, '0.3.0', 14)('check-tunnels')).verdict).toBe('passed')
  const query = recordNetwork(network, '0.2.0', 7)
  expect((await query('check-tunnels')).verdict).toBe('unknown')
  expect((await query('wireguard')).notes.map(({ code }) => code)).toContain('not-provided')
})
