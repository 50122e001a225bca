import { isRecent } from '../../contracts/protocol/recency.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import { formatFieldForEvent, formatVrfSuffix } from '../../tables/core/event-builder.ts'
import { formatRowKey, type Row, type StoredRow, type Table } from '../../tables/core/table.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { probeTable } from '../../tables/l3/probe.ts'
import { lldpTable } from '../../tables/link/lldp.ts'
import { formatShortList } from '../../text/format/short-list.ts'
import { toFinding } from '../engine/row-tests.ts'
import type { CheckTest, TestFinding } from '../engine/types.ts'

/** A check that includes `probeTest` must list these tables in its `reads`. */
export const PROBE_TEST_TABLES: readonly Table[] = [probeTable, addressTable, lldpTable]

/** One interruption that is too short for `down` stays below this loss. Less needs an `impairment`. */
const FAILING_LOSS_PERCENT = 25
/** An address that was removed and added again needs this long for its pairs to recover. */
const NEW_ADDRESS_GRACE_MS = 10_000

/**
 * Fails the hosts that the failing pairs have in common. Pairs that never answered are not checked, and
 * neither are those with an address that was removed.
 */
export const probeTest: CheckTest = {
  name: 'Probes',
  // A host that stopped answering often has a silent agent too, and it must still fail.
  needs: [],
  settleMs: NEW_ADDRESS_GRACE_MS,
  createEvaluator(snapshot) {
    const rows = snapshot.allRows(probeTable)
    const answered = rows.filter(({ row }) => isAnsweredProbe(row))
    const failing = answered.filter((pair) => isFailingProbe(pair.row) && hasBothAddresses(pair, snapshot))
    const pairsByHost = groupByEndpoint(answered)
    const blamed = assignBlame(failing, pairsByHost)
    const hostsBySwitch = moveBlameToSwitches(blamed, pairsByHost, snapshot)
    return (hostname) => {
      const checked = pairsByHost.get(hostname)?.filter((pair) => pair.hostname === hostname).length ?? 0
      const pairs = blamed.get(hostname)
      if (pairs) return { checked, findings: [toFailure(hostname, pairs, hostsBySwitch.get(hostname))] }
      // Without any row or collection failure, probes are off.
      const isOn =
        rows.length > 0 || snapshot.listUnreadableTables(hostname).some(({ table }) => table === 'probe')
      const unknown = isOn ? snapshot.explainStale([probeTable], hostname) : undefined
      return { checked, findings: unknown === undefined ? [] : [toFinding({ unknown })] }
    }
  },
}

const isDown = (row: Row): boolean => row.state === 'down'
export const isAnsweredProbe = (row: Row): boolean =>
  row.state === 'ok' || row.state === 'lossy' || isDown(row)
export const isFailingProbe = (row: Row): boolean =>
  isDown(row) ||
  (row.state === 'lossy' && (Boolean(row.impairment) || Number(row.lossPercent) >= FAILING_LOSS_PERCENT))

/** An agent learns that an address or a host was removed some seconds after the store does. */
function hasBothAddresses({ hostname, row }: StoredRow, snapshot: NetworkState): boolean {
  const holds = (host: string, address: unknown) =>
    snapshot.hasHost(host) &&
    (snapshot
      .rows(addressTable, host)
      ?.some(
        (stored) =>
          String(stored.row.address).startsWith(`${address}/`) &&
          !isRecent(stored.agentTime, snapshot.at, NEW_ADDRESS_GRACE_MS),
      ) ??
      true)
  const { source, target, targetHostname } = row
  return holds(hostname, source) && (typeof targetHostname !== 'string' || holds(targetHostname, target))
}

function listEndpoints({ hostname, row: { targetHostname } }: StoredRow): string[] {
  return typeof targetHostname === 'string' && targetHostname !== hostname
    ? [hostname, targetHostname]
    : [hostname]
}

export function groupByEndpoint(pairs: readonly StoredRow[]): Map<string, StoredRow[]> {
  const groups = new Map<string, StoredRow[]>()
  for (const pair of pairs)
    for (const host of listEndpoints(pair)) groups.get(host)?.push(pair) ?? groups.set(host, [pair])
  return groups
}

/**
 * Gives each failing pair to one of its ends: repeatedly, to the host with the most failing pairs left. A tie
 * goes to the host with fewer pairs in all, since a larger share of them fails.
 */
export function assignBlame(
  failing: readonly StoredRow[],
  pairsByHost: ReadonlyMap<string, readonly StoredRow[]>,
): Map<string, StoredRow[]> {
  const remaining = [...groupByEndpoint(failing)]
    .map(([host, pairs]) => ({ host, pairs: new Set(pairs), total: pairsByHost.get(host)!.length }))
    .sort((a, b) => a.total - b.total || (a.host < b.host ? -1 : 1))
  const byHost = new Map(remaining.map(({ host, pairs }) => [host, pairs]))
  const blamed = new Map<string, StoredRow[]>()
  while (remaining.length > 0) {
    const culprit = remaining.reduce((worst, next) => (next.pairs.size > worst.pairs.size ? next : worst))
    if (culprit.pairs.size === 0) break
    const pairs = [...culprit.pairs]
    blamed.set(culprit.host, pairs)
    for (const pair of pairs) for (const host of listEndpoints(pair)) byHost.get(host)!.delete(pair)
  }
  return blamed
}

/**
 * Moves the blame to a switch if it has several probing hosts attached and all of them are blamed.
 * @returns the hosts behind each such switch
 */
function moveBlameToSwitches(
  blamed: Map<string, StoredRow[]>,
  pairsByHost: ReadonlyMap<string, readonly StoredRow[]>,
  snapshot: NetworkState,
): ReadonlyMap<string, readonly string[]> {
  const moved = new Map<string, readonly string[]>()
  if (blamed.size < 2) return moved
  const findSwitch = (host: string) => {
    const source = pairsByHost.get(host)!.find((pair) => pair.hostname === host)?.row.source
    const address = snapshot
      .rows(addressTable, host)
      ?.find(({ row }) => `${row.address}`.startsWith(`${source}/`))
    const [neighbor, other] = address
      ? snapshot.findRows(lldpTable, host, 'interface', address.row.interface)
      : []
    return neighbor && !other ? snapshot.peers.resolveHost(neighbor.row) : undefined
  }
  for (const [name, hosts] of Map.groupBy(pairsByHost.keys(), findSwitch)) {
    if (name === undefined || hosts.length < 2 || !hosts.every((host) => blamed.has(host))) continue
    const pairs = [name, ...hosts].flatMap((host) => blamed.get(host) ?? [])
    for (const host of hosts) blamed.delete(host)
    blamed.set(name, pairs)
    moved.set(name, hosts.toSorted())
  }
  return moved
}

function describeProblem(rows: readonly Row[]): string {
  if (rows.some(isDown)) return 'get no reply'
  return rows.every(({ impairment }) => impairment === 'large-packets')
    ? 'lose only large packets'
    : 'lose packets'
}

/** @param attached the failing hosts behind the culprit, if it is their switch */
function toFailure(culprit: string, pairs: readonly StoredRow[], attached?: readonly string[]): TestFinding {
  const {
    hostname,
    row,
    agentTime: since,
  } = pairs.reduce((first, next) => (next.agentTime < first.agentTime ? next : first))
  const format = (from: Row, field: string) => formatFieldForEvent(from, field) ?? '?'
  const peers = pairs.map((pair) =>
    pair.hostname === culprit
      ? (formatFieldForEvent(pair.row, 'targetHostname') ?? `gateway ${format(pair.row, 'target')}`)
      : pair.hostname,
  )
  const problem = describeProblem(pairs.map((pair) => pair.row))
  const namedNodes = attached ?? [...new Set(peers)].sort()
  return {
    verdict: 'failed',
    about: {
      pairs: String(pairs.length),
      example: `${format(row, 'source')} to ${format(row, 'target')}${formatVrfSuffix(format(row, 'vrf'))}`,
    },
    examplePath: {
      from: hostname,
      to: format(row, 'target'),
      vrf: formatFieldForEvent(row, 'vrf') ?? 'default',
    },
    reason: attached
      ? `probes ${problem} for all hosts behind this node: ${formatShortList(namedNodes)}`
      : `probes ${problem} between this node and ${formatShortList(namedNodes)}`,
    namedNodes,
    since,
    listParts: () =>
      pairs.map((pair) => ({
        subject: `${pair.hostname} ${formatRowKey(probeTable, pair.row)}`,
        diagnosis: {
          kind: 'probe',
          ...(isDown(pair.row) && { isUnanswered: true }),
          ...(pair.row.impairment === 'large-packets' && { isSizeDependent: true }),
          title: `probes ${attached ? 'through' : 'of'} ${culprit} ${describeProblem([pair.row])}`,
          loss: { from: [pair.hostname], to: listEndpoints(pair).slice(1) },
        },
      })),
  }
}
