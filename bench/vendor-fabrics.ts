/**
 * Runs traces and checks on recorded fabrics: `node bench/vendor-fabrics.ts <directory> [<name>...]`. The
 * directory has `networks/NAME.json.gz`, with `{hostname: {os, commands}}`, and `expected/NAME.json.gz`, with
 * `{paths: [{source, destination, ways}]}`. A way lists hostnames.
 */

import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { RecordedRunner } from '../lab/replay/recorded-runner.ts'
import { VENDORS } from '../src/collect/vendor-list.ts'
import type { Vendor } from '../src/collect/vendors/vendor.ts'
import { CommandSession } from '../src/poller/commands/session.ts'
import type { QueryRequest } from '../src/protocol/cluster/local-api.ts'
import { formatRowKey, type StoredRow } from '../src/tables/core/table.ts'
import { tables } from '../src/tables/index.ts'
import { BEGIN, RecordedNetwork } from '../test/support/history/recorded-network.ts'
import { FakeNetwork } from '../test/support/query/fake-network.ts'
import { agent, HOUR, NOW, show } from '../test/support/query/fake-reader.ts'
import { addPolledNode } from '../test/support/query/polled-network.ts'
import { putRow } from '../test/support/query/vendor-fabric.ts'
import { parseRecordedHost } from './recorded-hosts.ts'
import { applyFault, FAULTS, type RecordedFault, type Recording } from './vendor-faults.ts'

interface ExpectedPath {
  readonly source: string
  readonly destination: string
  readonly ways: readonly string[]
}

interface TracedPath {
  readonly verdict: string
  readonly hops: readonly { readonly hostname: string }[]
  readonly errors: readonly { readonly sentence: string }[]
  readonly unknown: readonly { readonly sentence: string }[]
}

/** The checks that need what no recording has: a cluster, a cabling plan and clocks. */
const UNRECORDED_CHECKS = ['cluster', 'license', 'ntp', 'topology']

async function loadNetwork(recording: Recording): Promise<FakeNetwork> {
  const network = new FakeNetwork()
  for (const [hostname, { os, commands }] of Object.entries(recording)) {
    const vendor = (VENDORS as Readonly<Record<string, Vendor>>)[os]
    if (vendor)
      await addPolledNode(network, hostname, os, new CommandSession(vendor, new RecordedRunner(commands)))
    if (os !== 'linux') continue
    network.agents.set(hostname, agent(hostname))
    for (const [table, rows] of Object.entries(parseRecordedHost(commands)))
      for (const row of rows) putRow(network, table, hostname, row)
  }
  return network
}

async function query(network: FakeNetwork, question: string, args: QueryRequest['args'] = {}) {
  return JSON.parse((await show({ question, args: { ...args, json: true } }, network.reader(), NOW)).body)
}

async function trace(network: FakeNetwork, source: string, ip: string): Promise<TracedPath[]> {
  return (await query(network, 'trace', { source, ip })).paths
}

const listNodes = ({ hops }: TracedPath) => hops.map(({ hostname }) => hostname)
const describeEnd = ({ verdict, errors, unknown }: TracedPath) =>
  [verdict, [...errors, ...unknown][0]?.sentence ?? []].flat().join(': ')

/** The expected ways ignore which switch of an MLAG pair owns a router MAC address. */
async function scorePath(
  network: FakeNetwork,
  { source, destination, ways }: ExpectedPath,
): Promise<boolean> {
  const getPair = (name?: string) =>
    network.rows('clag').find(({ hostname }) => hostname === name)?.row.sysMac
  const paths = await trace(network, source, destination)
  const found = new Set(
    paths.map((path) =>
      listNodes(path)
        .filter((name, i, all) => !getPair(name) || getPair(name) !== getPair(all[i - 1]))
        .join(' '),
    ),
  )
  const differences = found.symmetricDifference(new Set(ways))
  const isRight = differences.size === 0 && paths.every(({ verdict }) => verdict === 'delivered')
  console.log(`  ${isRight ? 'right' : 'WRONG'}: ${source} to ${destination}, ${paths.length} paths`)
  if (isRight) return true
  for (const line of new Set(paths.map((path) => `${listNodes(path).join(' ')}: ${describeEnd(path)}`)))
    console.log(`    ${line}`)
  for (const way of differences.difference(found)) console.log(`    missing: ${way}`)
  return false
}

/** Lists the findings of all checks, as `<check>: <hostname> <subject>: <reason>`. */
async function listFindings(network: FakeNetwork): Promise<string[]> {
  const lines: string[] = []
  for (const { check } of (await query(network, 'check-all')).checks) {
    if (UNRECORDED_CHECKS.includes(check)) continue
    const { failedNodes = [], unknownNodes = [] } = await query(network, `check-${check}`)
    for (const [verdict, findings] of Object.entries({ failed: failedNodes, unknown: unknownNodes }))
      for (const { hostname, interface: port, vni, peerName, address, reason } of findings)
        lines.push(
          `${check} ${verdict}: ${[hostname, address ?? port ?? vni ?? peerName ?? []].flat().join(' ')}: ${reason}`,
        )
  }
  return lines
}

/** Records the step from one state to another in a history, and returns the cause that a check names. */
async function findCause(before: FakeNetwork, after: FakeNetwork, check: string): Promise<string> {
  const recorded = new RecordedNetwork(before)
  try {
    for (const { hostname, info } of before.agents.values()) recorded.setStatus(BEGIN + 1, hostname, {}, info)
    const at = NOW - HOUR / 6
    for (const table of tables) {
      const toKey = ({ hostname, row }: StoredRow) => `${hostname} ${formatRowKey(table, row)}`
      const old = new Map(before.rows(table.name).map((stored) => [toKey(stored), stored]))
      for (const stored of after.rows(table.name)) {
        if (JSON.stringify(old.get(toKey(stored))?.row) !== JSON.stringify(stored.row))
          recorded.put(at, stored.hostname, table.name, stored.row)
        old.delete(toKey(stored))
      }
      for (const { hostname, row } of old.values()) recorded.remove(at, hostname, table.name, row)
    }
    const { body } = await recorded.query({ question: `check-${check}`, args: { explain: true } })
    return /^Probable cause: (.*)/m.exec(body)?.[1] ?? 'none'
  } finally {
    recorded.close()
  }
}

async function scoreFault(
  recording: Recording,
  healthy: FakeNetwork,
  known: readonly string[],
  fault: RecordedFault,
) {
  const broken = await loadNetwork(applyFault(recording, fault))
  broken.baseline = healthy.baseline
  const findings = (await listFindings(broken)).filter((line) => !known.includes(line))
  const cause = await findCause(healthy, broken, fault.check)
  const isRight = findings.some((line) => line.startsWith(`${fault.check} failed`)) && fault.cause.test(cause)
  console.log(`  ${isRight ? 'found' : 'MISSED'}: ${fault.name}; cause: ${cause}`)
  for (const line of findings) console.log(`    ${line}`)
  return isRight
}

const [directory, ...selected] = process.argv.slice(2)
if (directory === undefined) {
  console.error('usage: node bench/vendor-fabrics.ts <directory of recordings> [<network>...]')
  process.exit(2)
}
const read = (folder: string, name: string) =>
  JSON.parse(gunzipSync(readFileSync(join(directory, folder, `${name}.json.gz`))).toString())
const names = readdirSync(join(directory, 'networks')).map((file) => file.replace('.json.gz', ''))
const scores: Record<'paths' | 'faults', boolean[]> = { paths: [], faults: [] }
for (const name of selected.length > 0 ? selected : names) {
  console.log(name)
  const recording: Recording = read('networks', name)
  const network = await (await loadNetwork(recording)).learn()
  for (const path of read('expected', name).paths ?? []) scores.paths.push(await scorePath(network, path))
  const findings = await listFindings(network)
  for (const line of findings) console.log(`  ${line}`)
  for (const fault of FAULTS[name] ?? [])
    scores.faults.push(await scoreFault(recording, network, findings, fault))
}
for (const [kind, results] of Object.entries(scores))
  console.log(`${kind}: ${results.filter(Boolean).length} of ${results.length}`)
