import fc from 'fast-check'
import { beforeAll, expect, test, vi } from 'vitest'
import { ORDERING_MS } from '../../../../src/protocol/outages/uncertainty.ts'
import type { IntervalRecord } from '../../../../src/protocol/query/trace-history.ts'
import type { Row } from '../../../../src/tables/core/table.ts'
import { toTestTimeout } from '../../../setup/background.ts'
import { BEGIN, RecordedNetwork } from '../../../support/history/recorded-network.ts'
import type { FakeNetwork } from '../../../support/query/fake-network.ts'
import { countRuns, selectCases, thorough } from '../../../support/thorough.ts'
import { centralGateway, getMac, leafSpine, overlay } from './helpers.ts'

/** The ways in which a row can go wrong, besides being deleted. */
const FAULTS: Readonly<Record<string, (row: Row) => Row[]>> = {
  link: () => [
    { state: 'down' },
    { state: 'down', adminState: 'down' },
    { vlans: [] },
    { macAddress: '02:ff:00:00:00:01' },
  ],
  route: ({ nexthops }) => [
    { type: 'blackhole', nexthops: [] },
    { nexthops: (nexthops as string[]).slice(-1) },
  ],
  neighbor: () => [{ macAddress: '02:ff:00:00:00:01' }],
  mac: () => [{ egressPort: 'swp1', vtep: null, remote: false }],
  vxlan: () => [{ replicationList: [] }],
  forwarding: () => [{ ipv4Forwarding: false }, { rpFilter: 1 }],
  address: () => [],
  lldp: () => [],
}

function withoutAgent(network: FakeNetwork, host: string): FakeNetwork {
  network.agents.delete(host)
  for (const table of Object.keys(FAULTS)) network.drop(table, ({ hostname }) => hostname === host)
  return network
}

const CASES: readonly (readonly [string, () => FakeNetwork, Record<string, string>])[] = [
  ['between hostnames', leafSpine, { target: 'server02', source: 'server01' }],
  [
    'without LLDP',
    () => overlay().drop('lldp', ({ hostname }) => hostname !== 'spine01'),
    { ip: '172.16.10.102', source: 'server01' },
  ],
  ['through a gateway', centralGateway, { ip: '172.16.20.103', source: '172.16.10.101', 'dst-port': '443' }],
  [
    'to a MAC address',
    overlay,
    { mac: getMac(overlay(), 'server02', 'eth1'), '1-4096': '10', source: 'server01' },
  ],
  [
    'from a host without an agent',
    () => withoutAgent(leafSpine(), 'server01'),
    { ip: '10.1.2.101', source: '10.1.1.101' },
  ],
]

/** Each step breaks a row, or else repairs a broken one. */
const steps = fc.array(
  fc.record({
    pick: fc.nat(),
    fault: fc.nat(),
    repairs: fc.boolean(),
    afterMs: fc.constantFrom(0, 40, 600, 2000, 30_000),
  }),
  { minLength: 25, maxLength: 40 },
)

interface OneWay {
  readonly paths: readonly {
    readonly verdict: string
    readonly hops: readonly Row[]
    readonly errors: readonly Row[]
  }[]
}

// The time limits of the trace must not expire in a starved process.
beforeAll(() => void vi.useFakeTimers({ toFake: ['performance'] }))

test.each(selectCases(CASES))(
  'each interval of a random history agrees with `around`: %s',
  { timeout: toTestTimeout(600_000) },
  async (_, create, args) => {
    const states = new Set<string>()
    const property = fc.asyncProperty(
      fc.noBias(steps),
      fc.nat(10),
      fc.nat(40),
      async (changes, skipped, compacted) => {
        const network = create()
        for (const { hostname, row } of network.rows('link'))
          network.settings(hostname, String(row.interface), { ipv4Forwarding: true })
        const rows = Object.keys(FAULTS).flatMap((table) =>
          network.rows(table).map((stored) => ({ table, ...stored })),
        )
        const recorded = new RecordedNetwork(network)
        try {
          const times = [BEGIN + 1]
          const broken = [] as typeof rows
          const current = new Map<object, Row>()
          for (const { pick, fault, repairs, afterMs } of changes) {
            const at = times.at(-1)! + afterMs
            times.push(at)
            const [repaired] = repairs || broken.length > 3 ? broken.splice(pick % broken.length, 1) : []
            const target = repaired ?? rows[pick % rows.length]!
            const { table, hostname, row } = target
            const faults = FAULTS[table]!(row)
            const fields = repaired ? {} : faults[fault % (faults.length + 1)]
            if (!repaired) broken.push(target)
            const before = current.get(target) ?? row
            const after = { ...row, ...fields }
            // The type of a route is part of its key.
            if (!fields || before.type !== after.type) recorded.remove(at, hostname, table, before)
            if (fields) recorded.put(at, hostname, table, after)
            current.set(target, after)
          }
          recorded.compact(times[compacted] ?? BEGIN)
          const range = { 'text-time': new Date(times[skipped]!).toISOString(), 'text-endtime': 'now' }
          const { body } = await recorded.query({
            question: 'trace-history',
            args: { ...args, ...range, json: true },
          })
          const intervals: IntervalRecord[] = JSON.parse(body).intervals
          expect(intervals.filter(({ seconds }) => seconds <= 0)).toEqual([])
          const settled = times.filter(
            (at, i) => i >= skipped && (times[i + 1] ?? Infinity) - at > ORDERING_MS,
          )
          const traced = intervals.map(({ tracedAt }) => Math.round(tracedAt * 1000))
          let firstPaths: string | undefined
          for (const at of new Set([...settled, ...traced].sort((a, b) => a - b))) {
            const around = JSON.parse(
              (await recorded.query({ question: 'trace', args: { ...args, bidir: true, json: true } }, at))
                .body,
            )
            const arrives = (around as OneWay).paths.some(({ verdict }) => verdict === 'delivered')
            const ways: OneWay[] = arrives ? [around, around.back] : [around]
            const paths = ways.flatMap((way) => way.paths)
            const ports = [
              ...new Set(paths.map(({ hops }) => hops.map((hop) => `${hop.hostname}:${hop.outPort}`).join())),
            ]
              .sort()
              .join(' ')
            if (around.verdict === 'delivered') firstPaths ??= ports
            const errors = paths.flatMap((path) => path.errors.map(({ sentence }) => sentence))
            const isCut = ways.some(
              (way) => way.paths.length > 0 && way.paths.every(({ verdict }) => verdict === 'dropped'),
            )
            const working = ports === firstPaths ? 'delivered' : 'changed'
            const state = isCut
              ? 'dropped'
              : errors.length > 0
                ? 'partial'
                : around.verdict === 'delivered'
                  ? working
                  : 'unknown'
            const interval = intervals.find(({ start, end }) => start <= at / 1000 && at / 1000 < end)!
            expect(interval.state, `${at - BEGIN} ms`).toBe(state)
            expect(interval.reasons.map(({ sentence }) => sentence)).toEqual(expect.arrayContaining(errors))
            states.add(state)
          }
        } finally {
          recorded.close()
        }
      },
    )
    await fc.assert(property, {
      endOnFailure: true,
      ...(thorough ? { numRuns: 100 } : { numRuns: Math.max(2, countRuns(6)), seed: 1 }),
    })
    expect(states.size).toBeGreaterThan(2)
  },
)
