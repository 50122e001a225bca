import { beforeAll, expect, it } from 'vitest'
import { batchLineEncoders } from '../../../../src/protocol/core/batch.ts'
import { formatRowKey, type StoredRow } from '../../../../src/tables/core/table.ts'
import { tables } from '../../../../src/tables/index.ts'
import type { FakeNetwork } from '../../../support/query/fake-network.ts'
import { FakeReader, HOUR, NOW } from '../../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../../support/query/history-fixture.ts'
import { BROKEN_NETWORKS, HEALTHY_NETWORKS, type Scenario } from '../../../support/query/verdict-networks.ts'

/** The exit status and the verdict of each command. */
type NetworkVerdicts = Record<string, string>

const CHECKS =
  'agents bgp ospf evpn interfaces mtu vlan vxlan addresses ntp sensors coverage reachability all'
const CHANGED_AT = NOW - HOUR / 2

function listRequests(network: FakeNetwork): Record<string, { question: string; args: object }> {
  const trace = { question: 'trace', args: { ip: '10.0.0.2', source: 'leaf1' } }
  return {
    ...Object.fromEntries(
      CHECKS.split(' ').map((name) => [`check ${name}`, { question: `check-${name}`, args: {} }]),
    ),
    'check all against 1h': { question: 'check-all', args: { against: true, 'text-endtime': '1h' } },
    'diff 1h now': { question: 'diff', args: { 'text-time': '1h', 'text-endtime': 'now' } },
    ...(network.agents.has('leaf1') && { 'trace 10.0.0.2 from leaf1': trace }),
  }
}

/** Returns the lines of a batch that turns one host's rows in `before` into those in `after`. */
function listChanges(host: string, before: FakeNetwork | undefined, after: FakeNetwork): string[] {
  return tables.flatMap((table) => {
    const index = (rows: readonly StoredRow[] = []) =>
      new Map(
        rows.flatMap(({ hostname, row }) =>
          hostname === host ? [[formatRowKey(table, row), JSON.stringify(row)]] : [],
        ),
      )
    const old = index(before?.rows(table.name))
    const current = index(after.rows(table.name))
    return [
      ...[...old.keys()].flatMap((key) =>
        current.has(key) ? [] : batchLineEncoders.delete(table.name, key),
      ),
      ...[...current].flatMap(([key, row]) =>
        old.get(key) === row ? [] : batchLineEncoders.put(table.name, key, row),
      ),
    ]
  })
}

/** The caller closes `history`. */
function loadScenario([create, change]: Scenario) {
  const before = create()
  const network = create()
  change?.(network)
  const hosts = [...network.agents.keys()]
  const entries = [
    ...hosts.map((host) => [NOW - 2 * HOUR, host, listChanges(host, undefined, before).join('\n')] as const),
    ...hosts.map((host) => [CHANGED_AT, host, listChanges(host, before, network).join('\n')] as const),
  ].filter(([, , text]) => text !== '')
  const history = new HistoryFixture(NOW - 2 * HOUR)
  for (const [at, host, text] of entries) history.write(at, host, 1, text)
  const agents = [...network.agents.values()]
  const reader = new FakeReader(
    agents,
    Object.fromEntries(tables.map(({ name }) => [name, network.rows(name)])),
  )
  return { network, history, reader }
}

async function runCommands(scenario: Scenario): Promise<NetworkVerdicts> {
  const { network, history, reader } = loadScenario(scenario)
  const verdicts: NetworkVerdicts = {}
  try {
    for (const [command, { question, args }] of Object.entries(listRequests(network))) {
      const { body, exit = 0 } = await history.query({ question, args: { ...args, json: true } }, reader)
      // The verdict beside a comparison is that of the check itself.
      const { verdict } = 'against' in args ? {} : JSON.parse(body)
      verdicts[command] = verdict ? `${exit} ${verdict}` : String(exit)
    }
  } finally {
    history.close()
  }
  return verdicts
}

const results: Record<string, NetworkVerdicts> = {}

beforeAll(async () => {
  for (const [name, scenario] of Object.entries({ ...HEALTHY_NETWORKS, ...BROKEN_NETWORKS }))
    results[name] = await runCommands(scenario)
})

it('only the commands in verdicts.txt exit with a status other than 0', async () => {
  const lines = Object.entries(results).flatMap(([name, verdicts]) =>
    Object.entries(verdicts)
      .filter(([, verdict]) => !verdict.startsWith('0'))
      .map(([command, verdict]) => `${name}: ${command}: ${verdict}\n`),
  )
  await expect(lines.join('')).toMatchFileSnapshot('verdicts.txt')
})

it('check all passes every healthy network, unless a node is unmonitored or isolated', () => {
  const others = Object.keys(HEALTHY_NETWORKS).filter((name) => results[name]!['check all'] !== '0 passed')
  expect(others).toEqual(['neighbor without an agent', 'hosts isolated on purpose'])
})

it('a check or a trace fails on every broken network', () => {
  const isFailure = ([command, result]) => /^(check|trace) /.test(command) && result.startsWith('1')
  expect(
    Object.keys(BROKEN_NETWORKS).filter((name) => !Object.entries(results[name]!).some(isFailure)),
  ).toEqual([])
})

it('check all exclude reachability runs the other checks, and passes isolated hosts', async () => {
  const { history, reader } = loadScenario(HEALTHY_NETWORKS['hosts isolated on purpose']!)
  const request = { question: 'check-all', args: { checks: 'reachability', json: true } }
  const { body, exit } = await history.query(request, reader).finally(() => history.close())
  expect(
    JSON.parse(body)
      .checks.map(({ check }) => check)
      .join(' '),
  ).toBe(
    'agents bgp ospf isis rip bfd evpn clag vrrp interfaces mtu vlan vxlan tunnels addresses ntp sensors os license coverage cluster',
  )
  expect(exit).toBe(0)
})
