import { describe, expect, it } from 'vitest'
import { probeTest } from '../../../../src/checks/reachability/probe-results.ts'
import { PACKET_LOSS_TABLES } from '../../../../src/network/loss/packet-losses.ts'
import { NetworkState } from '../../../../src/network/state/network-state.ts'
import type { AgentRecord } from '../../../../src/protocol/read-model.ts'
import { findPathProbe, type ProbedPath } from '../../../../src/query/trace/probe-evidence.ts'
import type { Row, StoredRow } from '../../../../src/tables/core/table.ts'
import { agent, FakeReader, HOUR, healthy, NOW, show, stored } from '../../../support/query/fake-reader.ts'

const NUMBERS = [1, 2, 3, 4]
const toAddress = (n: number, since?: number) =>
  stored(`h${n}`, { address: `10.0.0.${n}/24`, interface: 'eth1', vrf: 'default' }, since)

function toProbe(from: number, to: number, state: string, extra: Row = {}, since?: number): StoredRow {
  const pair = { vrf: 'default', source: `10.0.0.${from}`, target: `10.0.0.${to}`, targetHostname: `h${to}` }
  return stored(`h${from}`, { ...pair, kind: 'host', state, lossPercent: 0, rttMs: 1, ...extra }, since)
}

/** A full mesh in which the pairs of these hosts are down. */
const buildMesh = (...dead: number[]) =>
  NUMBERS.flatMap((a) =>
    NUMBERS.filter((b) => a !== b).map((b) =>
      toProbe(a, b, dead.includes(a) || dead.includes(b) ? 'down' : 'ok'),
    ),
  )

async function evaluate(
  probe: StoredRow[],
  address = NUMBERS.map((n) => toAddress(n)),
  agents: AgentRecord[] = NUMBERS.map((n) => agent(`h${n}`)),
  lldp: StoredRow[] = [],
) {
  const reader = new FakeReader(agents, { probe, address, lldp })
  const evaluateHost = probeTest.createEvaluator(
    await NetworkState.load(PACKET_LOSS_TABLES, reader, agents, healthy, NOW),
  )
  const outcomes = agents.map(({ hostname }) => ({ hostname, ...evaluateHost(hostname) }))
  return {
    checked: outcomes.reduce((sum, { checked }) => sum + checked, 0),
    findings: outcomes.flatMap(({ hostname, findings }) => findings.map((f) => ({ hostname, ...f }))),
  }
}

describe('the Probes test', () => {
  const withSilentHost = [...[1, 2, 4].map((n) => agent(`h${n}`)), agent('h3', { seen: NOW - HOUR })]

  it('evaluates nothing while probes are off, even if an agent is silent', async () => {
    expect(await evaluate([], undefined, withSilentHost)).toEqual({ checked: 0, findings: [] })
  })

  it('does not evaluate a pair that never answered', async () => {
    expect(await evaluate([toProbe(1, 2, 'ok'), toProbe(1, 3, 'unknown')])).toEqual({
      checked: 1,
      findings: [],
    })
  })

  it('reports one finding on the host that the failing pairs share', async () => {
    expect((await evaluate(buildMesh(3))).findings).toEqual([
      {
        hostname: 'h3',
        verdict: 'failed',
        since: NOW - HOUR,
        listParts: expect.any(Function),
        examplePath: { from: 'h1', to: '10.0.0.3', vrf: 'default' },
        about: { pairs: '6', example: '10.0.0.1 to 10.0.0.3' },
        reason: 'probes get no reply between this node and h1, h2, h4',
        namedNodes: ['h1', 'h2', 'h4'],
      },
    ])
  })

  it('reports two culprits', async () => {
    expect((await evaluate(buildMesh(2, 4))).findings.map(({ hostname }) => hostname)).toEqual(['h2', 'h4'])
  })

  it('blames the switch only if all its hosts fail', async () => {
    const agents = [...NUMBERS.map((n) => agent(`h${n}`)), agent('leaf')]
    const blame = async (...attached: number[]) => {
      const lldp = attached.map((n) => stored(`h${n}`, { interface: 'eth1', peerHostname: 'leaf' }))
      const { findings } = await evaluate(buildMesh(2, 4), undefined, agents, lldp)
      return findings.map(({ hostname, about }) => `${hostname} ${about.pairs}`)
    }
    expect(await blame(2, 4)).toEqual(['leaf 10'])
    expect(await blame(1, 2, 4)).toEqual(['h2 6', 'h4 4'])
  })

  it('fails a host whose agent is silent too', async () => {
    const { findings } = await evaluate(buildMesh(3), undefined, withSilentHost)
    expect(findings).toMatchObject([{ hostname: 'h3', verdict: 'failed', about: { pairs: '3' } }])
  })

  it('blames the source for its gateway', async () => {
    const { findings } = await evaluate([toProbe(1, 254, 'down', { targetHostname: null, kind: 'gateway' })])
    expect(findings).toMatchObject([
      { hostname: 'h1', reason: expect.stringContaining('gateway 10.0.0.254') },
    ])
  })

  it('fails heavy loss, but not light loss', async () => {
    const rows = [toProbe(1, 2, 'lossy', { lossPercent: 10 }), toProbe(3, 4, 'lossy', { lossPercent: 25 })]
    expect((await evaluate(rows)).findings).toMatchObject([{ about: { example: '10.0.0.3 to 10.0.0.4' } }])
  })

  it('fails light loss that is confirmed, and says if only large packets are lost', async () => {
    const { findings } = await evaluate([
      toProbe(1, 2, 'lossy', { lossPercent: 5, impairment: 'loss' }),
      toProbe(3, 4, 'lossy', { lossPercent: 100, impairment: 'large-packets', mtu: 1500 }),
    ])
    expect(findings.map(({ reason }) => reason)).toEqual([
      'probes lose packets between this node and h2',
      'probes lose only large packets between this node and h4',
    ])
  })

  it('ignores an address that was removed or has just returned, and a decommissioned host', async () => {
    const others = [1, 2, 4].map((n) => toAddress(n))
    expect((await evaluate(buildMesh(3), others)).findings).toEqual([])
    expect((await evaluate(buildMesh(3), [...others, toAddress(3, NOW - 2000)])).findings).toEqual([])
    expect((await evaluate(buildMesh(3), others, withSilentHost.slice(0, 3))).findings).toEqual([])
  })

  it('is unknown on a node that cannot probe', async () => {
    const unreadable = { probe: { since: NOW - HOUR, why: 'fping is not installed' } }
    expect((await evaluate([], [], [agent('h1', {}, { unreadable })])).findings).toMatchObject([
      { verdict: 'unknown', reason: expect.stringContaining('fping is not installed') },
    ])
  })
})

describe('findPathProbe', () => {
  const path: ProbedPath = {
    sourceHost: 'h1',
    destination: '10.0.0.2',
    vrf: 'default',
    tunnels: [['10.0.0.3', '10.0.0.4']],
  }
  const forward = toProbe(1, 2, 'ok')
  const reverse = toProbe(2, 1, 'down')
  const tunnel = toProbe(4, 3, 'down')

  it('prefers the pair itself, then its reverse, then a tunnel', () => {
    expect(findPathProbe([tunnel, reverse, forward], path)).toBe(forward)
    expect(findPathProbe([tunnel, reverse], path)).toBe(reverse)
    expect(findPathProbe([toProbe(3, 4, 'ok', {}, NOW), tunnel], path)).toBe(tunnel)
  })

  it('ignores other VRFs, other source addresses and pairs that never answered', () => {
    expect(findPathProbe([forward, reverse], { ...path, vrf: 'red' })).toBeUndefined()
    expect(findPathProbe([forward, reverse], { ...path, sourceAddress: '10.0.0.9' })).toBeUndefined()
    expect(findPathProbe([toProbe(1, 2, 'unknown')], path)).toBeUndefined()
  })
})

it('show probes filters by target and state', async () => {
  const probe = [
    toProbe(1, 2, 'ok'),
    toProbe(1, 3, 'ok'),
    toProbe(2, 3, 'down', { lossPercent: 100, rttMs: null }),
  ]
  const reader = new FakeReader([agent('h1'), agent('h2')], { probe })
  const list = async (args: Record<string, string>) =>
    (await show({ question: 'probes', args }, reader, NOW)).body
      .split('\n')
      .filter((line) => /^h\d/.test(line))
  expect(await list({ 'probe-target': 'h2' })).toEqual([
    expect.stringMatching(/10.0.0.2 +h2 +host +ok +0% +<1 ms/),
  ])
  expect(await list({ 'probe-state': 'down' })).toEqual([expect.stringMatching(/^h2 .* down +100% +- /)])
})

it('check coverage mentions that probes are off, and still passes', async () => {
  const check = async (areProbesOff: boolean) => {
    const reader = new FakeReader([agent('h1')], {}, { ...healthy, areProbesOff })
    const { exit = 0, warnings } = await show({ question: 'check-coverage', args: {} }, reader, NOW)
    return [exit, ...warnings.map(({ code }) => code)]
  }
  expect(await check(true)).toEqual([0, 'probes-off'])
  expect(await check(false)).toEqual([0])
})
