import { hash } from 'node:crypto'
import { expect } from 'vitest'
import { Random } from '../../../lab/faults/random.ts'
import { LiveModel } from '../../../src/checks/monitor/live-model.ts'
import { memoizeByIdentity } from '../../../src/network/memo/identity-cache.ts'
import type { ChangeLogEntry } from '../../../src/protocol/core/batch.ts'
import { ALL_CHECKS } from '../../../src/query/checks/index.ts'
import { runChecks } from '../../../src/query/checks/run.ts'
import type { QueryDataSources } from '../../../src/query/core/handler.ts'
import { formatRowKey, type Row, type StoredRow } from '../../../src/tables/core/table.ts'
import { findTable } from '../../../src/tables/index.ts'
import { centralGateway, leafSpine } from '../../unit/query/trace/helpers.ts'
import { type FakeNetwork, linkLocal } from './fake-network.ts'
import { FakeReader, HOUR, NOW } from './fake-reader.ts'
import { toChainRow } from './fake-rulesets.ts'
import { poll } from './polled-network.ts'
import { type RowChange, toLogEntry } from './shared-model.ts'
import { twoSites } from './tunnel-network.ts'

const TABLES = [
  'route',
  'link',
  'address',
  'neighbor',
  'mac',
  'lldp',
  'vxlan',
  'forwarding',
  'rule',
  'ruleset',
  'bgp',
]
const TUNNEL_TABLES = ['route', 'link', 'address', 'neighbor', 'lldp', 'rule', 'tunnel', 'wireguard']
const VALUES: Readonly<Record<string, readonly Row[string][]>> = {
  type: ['blackhole'],
  state: ['down'],
  mtu: [1500],
  pvid: [20],
  rpFilter: [1, 2],
  ipv4Forwarding: [false],
  portState: ['disabled'],
  udpPort: [8472],
  allowedIps: [['10.200.0.0/24'], ['0.0.0.0/0']],
  outKey: [7],
  peerHostname: ['spine01.example.com', 'leaf02.a', 'leaf02.b', 'stranger'],
}
const RULES = [
  'from 10.0.0.11',
  'from all to 10.0.0.12',
  'from all iif swp1',
  'from all ipproto udp dport 4789',
]
const CHAINS = [
  toChainRow('forward', ['ip saddr 10.1.1.101 drop', 'udp dport 4789 drop']),
  toChainRow('input', ['fib daddr type local iifname "swp5*" drop']),
  toChainRow('output', ['ip daddr 10.0.0.12 drop']),
  toChainRow('ingress', ['ip protocol icmp drop'], 'filter', ['swp1']),
  toChainRow('postrouting', ['masquerade'], 'nat'),
  toChainRow('prerouting', ['ip daddr 10.0.0.12 dnat ip to 10.0.0.11'], 'nat'),
]
/** With more faults at once, most paths would end at the first. */
const MAX_ACTIVE_FAULTS = 3
/** These need the history or the servers. */
const CHECKS = ALL_CHECKS.filter(({ line }) => !/cluster|own|topology/.test(line.name)).map((check) => ({
  ...check,
  tests: check.tests.filter(({ load, keyword }) => !load && !keyword),
}))

const digest = memoizeByIdentity((value: object) => hash('sha256', JSON.stringify(value)))

export function createNetwork(isOverlay: boolean): FakeNetwork {
  const network = isOverlay ? centralGateway() : leafSpine()
  for (const { hostname, row } of network.rows('link'))
    network.settings(hostname, `${row.interface}`, {
      ipv4Forwarding: true,
      rpFilter: 0,
      portState: 'forwarding',
      udpPort: 4789,
    })
  for (const n of [1, 2]) {
    for (const role of ['leaf', 'spine'])
      network
        .put('bgp', `${role}0${n}`, { vrf: 'default', peerName: 'swp51', state: 'established' })
        .rules(`${role}0${n}`)
    const router = {
      interface: 'swp1',
      vrid: 1,
      family: 'ipv4',
      daemon: 'keepalived',
      addresses: ['10.9.9.1'],
    }
    network.put('vrrp', `leaf0${n}`, { ...router, state: n === 1 ? 'master' : 'backup' })
    network.route(`leaf0${n}`, '0.0.0.0/0', [`${linkLocal('spine01', `swp${n}`)}: swp51`])
  }
  return network
}

/** Runs `compareOnNetwork` on a small fabric, or on two sites with tunnels. */
export function compareAfterRandomChanges(
  seed: number,
  count: number,
  hasTunnels = false,
  polledHosts: readonly string[] = [],
): Promise<Set<string>> {
  const network = hasTunnels
    ? twoSites(seed % 2 === 0 ? 'wireguard' : 'gre', seed % 3 > 0)
    : createNetwork(seed % 2 === 0)
  for (const hostname of polledHosts) poll(network, hostname)
  return compareOnNetwork(network, seed, count, { hasTunnels, polledHosts })
}

interface ChangeOptions {
  readonly hasTunnels?: boolean
  readonly polledHosts?: readonly string[]
  /** True if a third of the changes take a node out of the network, to which it later returns. */
  readonly hasDepartures?: boolean
  /** Supplies half of the changes, and all rules and chains, which name the parts of a network. */
  readonly pickChange?: () => readonly RowChange[]
}

/**
 * Changes a fake network at random. After each change, it compares all checks of a model that follows the log
 * with those of a model that starts from nothing.
 * @returns the distinct reasons of the findings of `check reachability`
 */
export async function compareOnNetwork(
  network: FakeNetwork,
  seed: number,
  count: number,
  { hasTunnels = false, polledHosts = [], hasDepartures = false, pickChange }: ChangeOptions,
): Promise<Set<string>> {
  const random = new Random(seed)
  await network.learn()
  // On a polled device, this test depends on what the model has seen before.
  const checks = CHECKS.map((check) => ({
    ...check,
    tests: check.tests.filter(({ name }) => polledHosts.length === 0 || name !== 'Carrier'),
  }))
  const tables = hasTunnels ? TUNNEL_TABLES : [...TABLES, 'vrrp']
  // The model remembers a router whose only session is gone.
  const changing = tables.filter((table) => !pickChange || table !== 'bgp')
  const toKey = (table: string, hostname: string, row: Row) =>
    `${hostname}\t${formatRowKey(findTable(table)!, row)}`
  const state = new Map(
    tables.map((table) => [
      table,
      new Map(network.rows(table).map((one) => [toKey(table, one.hostname, one.row), one])),
    ]),
  )
  /** The rows of the tables that have not changed since they were listed. */
  const sortedRows = new Map<string, StoredRow[]>()
  const listRows = (table: string): StoredRow[] => {
    const byKey = state.get(table)!
    if (!sortedRows.has(table))
      sortedRows.set(
        table,
        [...byKey.keys()].sort().map((key) => byKey.get(key)!),
      )
    return sortedRows.get(table)!
  }
  const entries: ChangeLogEntry[] = []
  const live = new LiveModel(async (onEntry) => {
    for (const entry of entries.splice(0)) onEntry(entry)
    return true
  })

  /** Returns the function that undoes the change. */
  const write = (table: string, host: string, old: Row, row: Row | undefined): (() => unknown) => {
    const rows = state.get(table)!
    const key = toKey(table, host, old)
    const before = rows.get(key)?.row
    if (row) rows.set(key, { hostname: host, row, agentTime: NOW - HOUR, serverTime: NOW })
    else rows.delete(key)
    sortedRows.delete(table)
    entries.push(toLogEntry([table, host, row ?? old, !row]))
    return () => write(table, host, old, before)
  }
  const hostnames = [...network.agents.keys()]
  const pickRow = (table: string): StoredRow | undefined => random.pick([...state.get(table)!.values()])
  const removeNode = (node: string): (() => unknown) => {
    const before = network.agents.get(node)!
    const undos = tables.flatMap((table) =>
      listRows(table).flatMap(({ hostname, row }) =>
        hostname === node ? write(table, node, row, undefined) : [],
      ),
    )
    network.agents.delete(node)
    return () => {
      network.agents.set(node, before)
      for (const undo of undos) undo()
    }
  }
  const injectFault = (): (() => unknown) => {
    const kind = random.between(0, 19)
    const node = random.pick(hostnames)
    if (!network.agents.has(node)) return () => {}
    if (hasDepartures && random.next() < 1 / 3) return removeNode(node)
    if (pickChange && (kind === 2 || kind >= 11)) {
      const undos = pickChange().map(([table, host, row, isDeleted]) =>
        write(table, host, row, isDeleted ? undefined : row),
      )
      return () => undos.toReversed().map((undo) => undo())
    }
    if (kind < 5 && polledHosts.includes(node)) {
      const before = network.agents.get(node)!
      const notProvided = [...before.info.notProvided!, random.pick(TABLES)]
      network.agents.set(node, { ...before, info: { ...before.info, notProvided } })
      return () => network.agents.set(node, before)
    }
    if (kind < 2) {
      const unreadable = { [random.pick(['route', 'link', 'lldp', 'mac'])]: { since: 1, why: 'broken' } }
      const before = network.agents.get(node)!
      network.silent(node, kind === 0 ? undefined : unreadable)
      return () => network.agents.set(node, before)
    }
    if (kind === 2) {
      // Redis keeps rules of equal priority in their order, which the fake store does not.
      const packets = random.pick(RULES)
      const rule = { version: 4, priority: 100 + RULES.indexOf(packets), packets, action: 'prohibit' }
      return write('rule', node, rule, rule)
    }
    // The chains name the addresses and ports of the fabric.
    if (!hasTunnels && kind >= 18) {
      const chain = random.pick(CHAINS)
      return write('ruleset', node, chain, chain)
    }
    const table = kind < 9 ? 'route' : random.pick(changing)
    const picked = pickRow(table)
    const other = pickRow(table)
    if (!picked) return () => {}
    const { hostname, row } = picked
    if (random.next() < 0.3) return write(table, hostname, row, undefined)
    // A copy on another node moves an address, a route or a cable.
    if (random.next() < 0.15) return write(table, node, row, row)
    const field = random.pick(Object.keys(row).filter((name) => name !== 'interface'))
    const changed = { ...row, [field]: random.pick([...(VALUES[field] ?? []), other!.row[field] ?? null]) }
    if (table === 'rule') changed.priority = 50 + active.length
    return write(table, hostname, changed, changed)
  }

  // Which pair is the example depends on whether an address has ever had a host route.
  const formatAbout = (about: object) =>
    JSON.stringify({ ...about, ...(pickChange && { example: undefined }) })
  const listAgents = () => hostnames.flatMap((name) => network.agents.get(name) ?? [])
  const evaluate = async (model?: QueryDataSources['model']) => {
    const rows = Object.fromEntries(tables.map((table) => [table, listRows(table)]))
    const store = Object.assign(new FakeReader(listAgents(), rows), { baselineRows: network.baseline })
    const sources = {
      store,
      acceptances: async () => [],
      ...(model && { model }),
    } as unknown as QueryDataSources
    const { results } = await runChecks(checks, { args: {} }, sources, NOW)
    return results.map(({ tests, failed, unknown }) => ({
      tests,
      findings: [...failed, ...unknown]
        .map((one) => `${one.hostname} ${formatAbout(one.about)} ${one.reason}`)
        .sort(),
    }))
  }
  const active: (() => unknown)[] = []
  const reasons = new Set<string>()
  /** As JSON, by the agents and rows. Undos and repeated faults lead to states that are already known. */
  const fullResults = new Map<string, string>()
  for (let n = 0; n < count; n++) {
    // Undoing in reverse order restores the healthy network.
    if (
      random.between(1, MAX_ACTIVE_FAULTS + 1) <=
      active.length + Number(active.length === MAX_ACTIVE_FAULTS)
    )
      active.pop()!()
    else active.push(injectFault())
    const incremental = await evaluate(() => live.update())
    const key = [...listAgents(), ...tables.map(listRows)].map(digest).join()
    const full = fullResults.get(key) ?? JSON.stringify(await evaluate())
    fullResults.set(key, full)
    // Comparing the texts is much faster, and `expect` shows the difference.
    if (JSON.stringify(incremental) !== full)
      expect(incremental, `seed ${seed}, change ${n}`).toEqual(JSON.parse(full))
    for (const finding of incremental[CHECKS.findIndex(({ line }) => line.name === 'check-reachability')]!
      .findings)
      reasons.add(finding.replace(/.*\} |\S*\d\S*/g, ''))
  }
  return reasons
}
