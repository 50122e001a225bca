/**
 * Scores the vendors' parsers on recorded networks: `node bench/device-recordings.ts <directory> [network]`.
 * The directory has `networks/NAME.json.gz`, with `{hostname: {os, commands}}`, and `expected/NAME.json.gz`,
 * with `{devices: {hostname: {table: [row]}}}`. With a network's name, it also lists the differences.
 */

import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { pollOnce } from '../lab/replay/poll-once.ts'
import { type RecordedCommands, RecordedRunner } from '../lab/replay/recorded-runner.ts'
import { stripDomain } from '../src/base/text/net/neighbor-identity.ts'
import type { TableReading } from '../src/collect/driver.ts'
import { VENDORS } from '../src/collect/vendor-list.ts'
import type { Vendor } from '../src/collect/vendors/vendor.ts'
import { parseVlanList } from '../src/collect/vendors/vlans.ts'
import { CommandSession } from '../src/poller/commands/session.ts'
import { POLL_INTERVALS_MS } from '../src/protocol/poller/poll-status.ts'
import { type Row, toListItems } from '../src/tables/core/table.ts'

type Fact = Readonly<Record<string, unknown>>
type Recording = Readonly<Record<string, { readonly os: string; readonly commands: RecordedCommands }>>
type Expectations = Readonly<Record<string, Readonly<Record<string, unknown>>>>

const TIMED_MINUTES = 10
const ETHERNET_HEADER_BYTES = 14
const { signal } = new AbortController()

const toGateways = ({ nexthops }: Row) =>
  toListItems(nexthops).flatMap(
    (hop) => /^(?:via |vtep )(\S+)|^(\S+): /.exec(hop)?.slice(1).find(Boolean) ?? [],
  )

/** Puts netq's rows in the terms of the expectations. */
function toFacts(getRows: (table: string) => readonly Row[]): Record<string, readonly Fact[]> {
  const vlanByVni = new Map(getRows('vxlan').map(({ vni, vlan }) => [vni, vlan]))
  const vlans = getRows('vlan').flatMap((row) => parseVlanList(toListItems(row.vlans).join()))
  return {
    system: getRows('os'),
    interface: getRows('link').map((row) => ({
      ...row,
      up: row.state === 'up',
      adminUp: row.adminState === 'up',
      bond: row.master,
    })),
    address: getRows('address'),
    neighbor: getRows('neighbor').map((row) => ({ ...row, ip: row.ipAddress, mac: row.macAddress })),
    lldp: getRows('lldp').map((row) => ({ ...row, peer: row.peerHostname })),
    bgp: getRows('bgp').map((row) => ({
      ...row,
      peer: row.peerName,
      established: row.state === 'established',
    })),
    ospf: getRows('ospf').flatMap((row) =>
      toListItems(row.neighbors).map((peerRouterId, i) => ({
        ...row,
        peerRouterId,
        state: toListItems(row.neighborStates)[i]!.toLowerCase(),
      })),
    ),
    route: getRows('route').map((row) => ({
      ...row,
      gateways: toGateways(row),
      drop: row.type !== 'unicast' && row.type !== 'local',
    })),
    mac: getRows('mac').map((row) => ({ ...row, mac: row.macAddress, port: row.egressPort })),
    vlan: [...new Set(vlans)].map((vlan) => ({ vlan })),
    vni: getRows('evpn').map((row) => ({ ...row, vtep: row.vtepIp, vlan: vlanByVni.get(row.vni) })),
    mlag: getRows('clag').map((row) => ({ ...row, peerLink: row.peerInterface, up: row.state === 'up' })),
  }
}

function meets(fact: Fact, expected: Fact, os: string, table: string): boolean {
  return Object.entries(expected).every(([field, value]) => {
    const actual = fact[field] ?? null
    if (Array.isArray(value) && Array.isArray(actual))
      return [...new Set(value)].sort().join() === [...new Set(actual)].sort().join()
    if (table === 'lldp' && field === 'peer')
      return stripDomain(String(value)) === stripDomain(String(actual))
    if (os === 'junos' && field === 'mtu' && value === Number(actual) + ETHERNET_HEADER_BYTES) return true
    return value === actual
  })
}

async function readDevice(vendor: Vendor, commands: RecordedCommands) {
  const session = new CommandSession(vendor, new RecordedRunner(commands))
  const pollBoth = async () => {
    const results = await pollOnce(session)
    return new Map(results.flatMap(({ tables }) => [...tables].map(([{ name }, reading]) => [name, reading])))
  }
  const readings: Map<string, TableReading> = await pollBoth()
  const start = process.cpuUsage()
  for (const scope of ['state', 'tables'] as const)
    for (let i = 0; i < (TIMED_MINUTES * 60_000) / POLL_INTERVALS_MS[scope]; i++)
      await session.poll(scope, signal)
  const { user, system } = process.cpuUsage(start)
  const isStable = JSON.stringify([...readings]) === JSON.stringify([...(await pollBoth())])
  return { readings, isStable, cpuMs: (user + system) / 1000 / TIMED_MINUTES }
}

async function scoreNetwork(
  name: string,
  recording: Recording,
  expectations: Expectations,
  isVerbose: boolean,
) {
  const scores = new Map<string, { found: number; expected: number; others: number }>()
  const cpuMs: number[] = []
  for (const [hostname, { os, commands }] of Object.entries(recording)) {
    const vendor = (VENDORS as Readonly<Record<string, Vendor>>)[os]
    if (!vendor) continue
    const device = await readDevice(vendor, commands)
    cpuMs.push(device.cpuMs)
    const note = (text: string) => console.log(`${name} ${hostname}: ${text}`)
    if (!device.isStable) note('the rows changed between polls')
    for (const [table, reading] of device.readings)
      if (reading.state === 'unreadable') note(`${table} is unreadable: ${reading.reason}`)
      else if (reading.state === 'read' && reading.leftOut) note(`${table} leaves out ${reading.leftOut}`)
    const getRows = (table: string) => {
      const reading = device.readings.get(table)
      return reading?.state === 'read' ? reading.rows : []
    }
    for (const [table, facts] of Object.entries(toFacts(getRows))) {
      const expected = expectations[hostname]?.[table] as readonly Fact[] | undefined
      if (!expected) continue
      const missing = expected.filter((row) => !facts.some((fact) => meets(fact, row, os, table)))
      const others = facts.filter((fact) => !expected.some((row) => meets(fact, row, os, table)))
      const score = scores.get(table) ?? { found: 0, expected: 0, others: 0 }
      scores.set(table, {
        found: score.found + expected.length - missing.length,
        expected: score.expected + expected.length,
        others: score.others + others.length,
      })
      if (!isVerbose) continue
      for (const row of missing) note(`missing ${table} ${JSON.stringify(row)}`)
      for (const row of others) note(`other ${table} ${JSON.stringify(row)}`)
    }
  }
  if (cpuMs.length === 0) return
  const sum = (values: readonly number[]) => values.reduce((total, value) => total + value, 0)
  const found = sum([...scores.values()].map((score) => score.found))
  const expected = sum([...scores.values()].map((score) => score.expected))
  const cpu = (sum(cpuMs) / cpuMs.length).toFixed(1)
  console.log(`${name}: ${found} of ${expected} expected rows; ${cpu} ms of CPU per device and minute`)
  for (const [table, score] of scores)
    console.log(`  ${table.padEnd(10)} ${score.found} of ${score.expected}, and ${score.others} others`)
}

const [directory, only] = process.argv.slice(2)
if (directory === undefined) {
  console.error('usage: node bench/device-recordings.ts <directory> [network]')
  process.exit(2)
}
const load = (...path: string[]) => JSON.parse(gunzipSync(readFileSync(join(directory, ...path))).toString())
for (const file of readdirSync(join(directory, 'networks')).sort()) {
  const name = file.replace(/\.json\.gz$/, '')
  if (only === undefined || only === name)
    await scoreNetwork(name, load('networks', file), load('expected', file).devices, only !== undefined)
}
