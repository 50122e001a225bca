import { hash } from 'node:crypto'
import {
  type AssignedPair,
  type FlowProbe,
  MAX_ASSIGNED_PAIRS,
  splitAssignment,
  toPairKey,
} from '../../protocol/agent/probe-assignment.ts'
import { isRecent } from '../../protocol/core/recency.ts'
import type { StoreHandle } from '../../store/client/local-connection.ts'
import { readAcceptedHosts } from '../../store/read/acceptance.ts'
import { LocalStoreReader } from '../../store/read/reader.ts'
import { runPipelined } from '../../store/read/table-scan.ts'
import { readIntent } from '../../store/settings/read.ts'
import { formatRowKey, type Row, toListItems } from '../../tables/core/table.ts'
import { vxlanTable } from '../../tables/l2/vxlan.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { probeTable } from '../../tables/l3/probe.ts'
import { listHostOnlyBridges } from '../../tables/link/host-bridges.ts'
import { linkTable } from '../../tables/link/link.ts'
import { ROUTING_PROTOCOL_TABLES } from '../../tables/routing/protocols.ts'
import { vrrpTable } from '../../tables/routing/vrrp.ts'
import {
  MAX_ADDRESSES_PER_NODE,
  mayHaveHostOnlyBridge,
  type NodeAddress,
  type ProbeNode,
  selectEndpoints,
  toBareAddress,
} from './endpoints.ts'
import { selectFlowProbes } from './flow-probes.ts'
import { mergePairs, pairEndpoints } from './pairing.ts'
import { forEachInSlices } from './time-slices.ts'

/** The shortest time between two runs. */
export const PROBE_ASSIGNMENT_PAUSE_MS = 2000
/** The pause after a run, as a multiple of its duration. This limits CPU use to 5% of a core. */
const COOLDOWN_FACTOR = 20
/** A withdrawn pair stays this long, in case the cause is a fault that the agent is about to detect. */
const WITHDRAWAL_DELAY_MS = 20_000
/** The probes of intent rules then move to another source. */
const MAX_SILENCE_MS = 90_000
const HOSTS_PER_WRITE = 100

/** Keeps the agents' probe assignments in the store up to date. It acts only on the master. */
export class ProbeAssigner {
  private readonly openStore: () => Promise<StoreHandle>
  /** When each pair was first no longer wanted, in ms since the epoch. Keyed by host and pair. */
  private withdrawnAt: ReadonlyMap<string, number> = new Map()
  /** In performance.now() time. */
  private cooledAt = 0

  constructor(openStore: () => Promise<StoreHandle>) {
    this.openStore = openStore
  }

  /** Returns the time that the last run's cost still calls for, in milliseconds. */
  getCooldownMs(): number {
    return this.cooledAt - performance.now()
  }

  /** Returns the delay until the next poll, in milliseconds. */
  async poll(now = Date.now()): Promise<number> {
    // The control loop reports an outage of Redis.
    const store = await this.openStore().catch(() => undefined)
    if (!store) return Infinity
    const { redis, keys } = store
    const [setting, servers] = await redis.hmget(keys.cluster, 'probes', 'servers').catch(() => [])
    if (setting !== 'on' || (await redis.role())[0] !== 'master') return Infinity
    const startedAt = performance.now()
    const changes = await this.findChanges(store, servers?.split(' ') ?? [], now)
    for (let i = 0; i < changes.length; i += HOSTS_PER_WRITE)
      await redis.call('FCALL', 'netq_assign_probes', 0, ...changes.slice(i, i + HOSTS_PER_WRITE).flat())
    this.cooledAt = performance.now() + COOLDOWN_FACTOR * (performance.now() - startedAt)
    return this.withdrawnAt.size > 0 ? PROBE_ASSIGNMENT_PAUSE_MS : Infinity
  }

  /** Returns the hosts whose assignment changes, each with the new text. */
  private async findChanges(store: StoreHandle, servers: string[], now: number): Promise<string[][]> {
    const reader = new LocalStoreReader({ get: async () => store })
    const nodes = await readNodes(store, reader)
    const endpoints = await selectEndpoints(nodes, servers, now)
    // A polled device cannot probe, and often drops or limits packets for its own addresses.
    for (const hostname of await store.redis.hkeys(store.keys.devices)) endpoints.delete(hostname)
    const probers = new Set(nodes.filter((node) => node.agentAddress).map((node) => node.hostname))
    const wantedByHost = await pairEndpoints(endpoints, probers)
    const rules = (await readIntent(store)).filter(({ probe }) => probe)
    const agents = rules.length > 0 ? await reader.agents() : []
    const flowsByHost = await selectFlowProbes(
      rules,
      agents.filter(({ seen }) => now - seen < MAX_SILENCE_MS),
      endpoints,
    )
    const stored = new Map(Object.entries(await store.redis.hgetall(store.keys.probes)))
    const held = new Map(nodes.map((node) => [node.hostname, new Set(node.addresses.map(toBareAddress))]))
    const changes = [...stored.keys()].filter((host) => !probers.has(host)).map((host) => [host, ''])
    const withdrawnAt = new Map<string, number>()
    await forEachInSlices(wantedByHost, async ([host, wanted]) => {
      const assigned = JSON.parse(splitAssignment(stored.get(host) ?? 'none []').json) as (
        | AssignedPair
        | FlowProbe
      )[]
      const previous = assigned.filter((one) => one.kind !== 'flow')
      const flows = flowsByHost.get(host) ?? []
      const wantedKeys = new Set(wanted.map(toPairKey))
      const withdrawn = previous.filter(
        (pair) =>
          !wantedKeys.has(toPairKey(pair)) &&
          held.get(host)!.has(pair.source) &&
          held.get(pair.targetHostname)?.has(pair.target),
      )
      const states = withdrawn.length > 0 ? await readPairStates(reader, host) : undefined
      // A failing pair stays for as long as both addresses exist, or the fault would disappear with it.
      const kept = withdrawn.filter((pair) => {
        const key = `${host} ${toPairKey(pair)}`
        const state = states!.get(toPairKey(pair))
        if (state !== 'ok') return state === 'down' || state === 'lossy'
        withdrawnAt.set(key, this.withdrawnAt.get(key) ?? now)
        return isRecent(withdrawnAt.get(key)!, now, WITHDRAWAL_DELAY_MS)
      })
      const json = JSON.stringify([
        ...mergePairs(wanted, previous, kept, MAX_ASSIGNED_PAIRS - flows.length),
        ...flows,
      ])
      const text = `${hash('sha1', json).slice(0, 16)} ${json}`
      if (text !== stored.get(host)) changes.push([host, text])
    })
    this.withdrawnAt = withdrawnAt
    return changes
  }
}

/** An unaccepted host neither probes nor is probed, and the addresses that it claims count for nothing. */
async function readNodes(store: StoreHandle, reader: LocalStoreReader): Promise<ProbeNode[]> {
  const { redis, keys } = store
  const hostnames = await readAcceptedHosts(store)
  const agentAddresses = await runPipelined<string, string | null>(redis, hostnames, (pipeline, host) =>
    pipeline.hget(keys.agent(host), 'address'),
  )
  const routingTableCounts = await runPipelined<string, number>(redis, hostnames, (pipeline, host) =>
    pipeline.exists(ROUTING_PROTOCOL_TABLES.map(({ name }) => keys.state(name, host))),
  )
  const nodes = new Map(
    hostnames.map((hostname, i) => [
      hostname,
      {
        hostname,
        addresses: [] as NodeAddress[],
        vteps: new Set<string>(),
        virtualAddresses: new Set<string>(),
        agentAddress: agentAddresses[i] ?? undefined,
        runsRoutingProtocol: routingTableCounts[i]! > 0,
      },
    ]),
  )
  const tables = [addressTable.name, vxlanTable.name, vrrpTable.name]
  for await (const { hostname, table, rows } of reader.scan(tables, hostnames, { ignoresKeys: true })) {
    const { addresses, vteps, virtualAddresses } = nodes.get(hostname)!
    for (const { row, agentTime: since } of rows) {
      if (table === vxlanTable.name) {
        if (typeof row.vtepIp === 'string' && vteps.size < MAX_ADDRESSES_PER_NODE) vteps.add(row.vtepIp)
      } else if (table === vrrpTable.name) {
        for (const ip of toListItems(row.addresses))
          if (virtualAddresses.size < MAX_ADDRESSES_PER_NODE) virtualAddresses.add(ip)
      } else if (addresses.length < MAX_ADDRESSES_PER_NODE) {
        const address = row.address
        const name = row.interface
        const vrf = row.vrf
        if (typeof address === 'string' && typeof name === 'string' && typeof vrf === 'string')
          addresses.push({ address, interface: name, vrf, since })
      }
    }
  }
  const bridged = [...nodes.values()].filter(mayHaveHostOnlyBridge).map(({ hostname }) => hostname)
  const bridges = await readHostOnlyBridges(reader, bridged)
  return [...nodes.values()].map((node) => ({
    ...node,
    hostOnlyBridges: bridges.get(node.hostname) ?? NO_BRIDGES,
  }))
}

const NO_BRIDGES: ReadonlySet<string> = new Set()

async function readHostOnlyBridges(
  reader: LocalStoreReader,
  hostnames: readonly string[],
): Promise<Map<string, Set<string>>> {
  const links = new Map(hostnames.map((hostname) => [hostname, [] as Row[]]))
  for await (const { hostname, rows } of reader.scan([linkTable.name], hostnames, { ignoresKeys: true }))
    for (const {
      row: { interface: name = null, type = null, master = null },
    } of rows)
      if (type === 'bridge' || master !== null) links.get(hostname)!.push({ interface: name, type, master })
  return new Map([...links].map(([hostname, rows]) => [hostname, listHostOnlyBridges(rows)]))
}

async function readPairStates(reader: LocalStoreReader, host: string): Promise<Map<string, unknown>> {
  const [rows = []] = await reader.rows([probeTable.name], [host])
  return new Map(rows.map(({ row }) => [formatRowKey(probeTable, row), row.state]))
}
