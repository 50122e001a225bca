/**
 * Scores the SNMP parsers on recorded walks: `node bench/snmp-walks.ts <directory>`. The directory has
 * `walks/NAME.json.gz`, with rows `[oid, tag, value]` as in snmpsim's files, and `expected/walks.json.gz`,
 * with `{NAME: {tables, counts}}`. A long expected table is a sample, and `counts` has its full size.
 */

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { pollOnce } from '../lab/replay/poll-once.ts'
import { decodeRecordedValue } from '../src/collect/snmp/saved-walk.ts'
import { SnmpSession } from '../src/poller/snmp/session.ts'
import { type Row, toListItems } from '../src/tables/core/table.ts'
import { FakeSnmpReader } from '../test/support/fake-snmp-reader.ts'

type Expected = Readonly<Record<string, string | number | boolean | readonly string[] | undefined>>
interface Expectations {
  readonly tables: Readonly<Record<string, readonly Expected[]>>
  readonly counts: Readonly<Record<string, number>>
}
type Walk = readonly (readonly [oid: string, tag: string, value: string])[]

/** The rows that were read of one kind of expectation, and whether one of them meets an expectation. */
type Comparison = readonly [rows: readonly Row[], matches: (row: Row, expected: Expected) => boolean]

async function readDevice(walk: Walk): Promise<Record<string, Comparison>> {
  const objects = Object.fromEntries(walk.map(([oid, tag, text]) => [oid, decodeRecordedValue(tag, text)]))
  const session = new SnmpSession(new FakeSnmpReader(objects))
  const [state, rest] = await pollOnce(session)
  const getRows = (name: string) =>
    [...state.tables, ...rest.tables].flatMap(([table, reading]) =>
      table.name === name && reading.state === 'read' ? reading.rows : [],
    )
  const getText = (oid: string) => objects[oid]?.toString().trim()
  const isNamed = (name: unknown, ifIndex: unknown) =>
    String(name).replace(/#\d+$/, '') ===
    (getText(`1.3.6.1.2.1.31.1.1.1.1.${ifIndex}`) || getText(`1.3.6.1.2.1.2.2.1.2.${ifIndex}`))
  const agrees = (value: unknown, expected: unknown) => expected === undefined || value === expected
  const speeds = new Map(getRows('port').map((row) => [row.interface, row.speed]))
  const hasSpeed = ({ interface: name }: Row, mbps: number) =>
    !speeds.has(name) || speeds.get(name) === (mbps >= 1000 ? `${mbps / 1000}G` : mbps ? `${mbps}M` : null)
  // netq removes the Ethernet header from a Junos MTU, and has null for "none" and "unlimited".
  const headerBytes = state.description?.includes('JUNOS') ? [0, 14, 18, 22] : [0]
  const hasMtu = ({ mtu }: Row, raw: unknown) =>
    mtu === null ? !raw || raw === 2 ** 31 - 1 : headerBytes.includes(Number(raw) - Number(mtu))
  // netq has no gateway where a device names itself as the next hop.
  const ownAddresses = getRows('address').map(({ address }) => String(address).split('/')[0])
  const listGateways = (hops: readonly string[]) =>
    hops
      .flatMap((hop) => /\d+\.\d+\.\d+\.\d+/.exec(hop) ?? [])
      .filter((gateway) => gateway !== '127.0.0.1' && !ownAddresses.includes(gateway))
      .sort()
      .join()
  const isIpv4 = (field: string) => (row: Row) => !String(row[field]).includes(':')
  const routes = Map.groupBy(getRows('route').filter(isIpv4('prefix')), ({ prefix }) => String(prefix))
  return {
    system: [[{ name: state.systemName ?? '' }], (row, { sysName }) => row.name === sysName],
    interface: [
      getRows('link'),
      (row, { ifIndex, up, adminUp, mtu, speedMbps }) =>
        isNamed(row.interface, ifIndex) &&
        (row.state === 'up') === up &&
        (row.adminState === 'up') === adminUp &&
        hasMtu(row, mtu) &&
        hasSpeed(row, Number(speedMbps)),
    ],
    address: [
      getRows('address').filter(isIpv4('address')),
      (row, { ifIndex, address }) => row.address === address && isNamed(row.interface, ifIndex),
    ],
    neighbor: [
      getRows('neighbor').filter(isIpv4('ipAddress')),
      (row, { ifIndex, ip, mac }) =>
        row.ipAddress === ip && row.macAddress === mac && isNamed(row.interface, ifIndex),
    ],
    lldp: [
      getRows('lldp'),
      (row, { ifIndex, peer, peerPortId }) =>
        (ifIndex === undefined || isNamed(row.interface, ifIndex)) &&
        agrees(row.peerHostname, peer) &&
        agrees(row.peerPortId, peerPortId),
    ],
    mac: [
      getRows('mac'),
      (row, { mac, ifIndex, vlan }) =>
        row.macAddress === mac && isNamed(row.egressPort, ifIndex) && agrees(row.vlan, vlan),
    ],
    route: [
      [...routes].map(([prefix, rows]) => ({
        prefix,
        hops: rows.flatMap((row) => toListItems(row.nexthops)),
      })),
      (row, { prefix, nextHops }) =>
        row.prefix === prefix && listGateways(toListItems(row.hops)) === listGateways(toListItems(nextHops)),
    ],
    bgp: [
      getRows('bgp').filter(isIpv4('peerName')),
      (row, { peer, established, peerAsn }) =>
        row.peerName === peer && (row.state === 'established') === established && row.peerAsn === peerAsn,
    ],
    ospf: [
      getRows('ospf').flatMap((row) =>
        toListItems(row.neighbors).map((id, i) => ({
          id,
          address: toListItems(row.neighborAddresses)[i]!,
          full: toListItems(row.neighborStates)[i] === 'Full',
        })),
      ),
      (row, { peerAddress, peerRouterId, full }) =>
        row.id === peerRouterId && row.address === peerAddress && row.full === full,
    ],
    bond: [
      getRows('link').filter(({ master }) => master !== null),
      (row, { ifIndex, bondIfIndex }) => isNamed(row.interface, ifIndex) && isNamed(row.master, bondIfIndex),
    ],
    chassis: [
      getRows('board').flatMap((row) =>
        String(row.serialNo ?? '')
          .split(', ')
          .map((serial) => ({ ...row, serial })),
      ),
      (row, { model, serial }) => row.serial === serial && agrees(row.model, model || undefined),
    ],
    temperature: [
      // Only the standard sensor table has expectations.
      walk.some(([oid]) => oid.startsWith('1.3.6.1.2.1.99.'))
        ? (rest.sensors ?? [])
            .filter(({ quantity }) => quantity === 'temperature')
            .map(({ value }) => ({ value }))
        : [],
      (row, { celsius }) => row.value === celsius,
    ],
  }
}

const [directory] = process.argv.slice(2)
if (directory === undefined) {
  console.error('usage: node bench/snmp-walks.ts <directory of recordings>')
  process.exit(2)
}
const readJson = (path: string) => JSON.parse(gunzipSync(readFileSync(join(directory, path))).toString())
const total = { expected: 0, found: 0, surplus: 0 }
for (const [name, { tables, counts }] of Object.entries<Expectations>(readJson('expected/walks.json.gz'))) {
  const score = { expected: 0, found: 0, surplus: 0 }
  const notes: string[] = []
  for (const [kind, [rows, matches]] of Object.entries(await readDevice(readJson(`walks/${name}.json.gz`)))) {
    const expected = tables[kind] ?? []
    const missing = expected.filter((one) => !rows.some((row) => matches(row, one)))
    const surplus =
      expected.length < (counts[kind] ?? 0)
        ? rows.slice(counts[kind])
        : rows.filter((row) => !expected.some((one) => matches(row, one)))
    score.expected += expected.length
    score.found += expected.length - missing.length
    score.surplus += surplus.length
    for (const [label, list] of Object.entries({ missing, surplus }))
      if (list.length > 0)
        notes.push(`  ${kind}: ${list.length} ${label}, such as ${JSON.stringify(list[0])}`)
  }
  console.log([`${name}: ${score.found} of ${score.expected}, ${score.surplus} surplus`, ...notes].join('\n'))
  for (const key of ['expected', 'found', 'surplus'] as const) total[key] += score[key]
}
const percent = ((100 * total.found) / total.expected).toFixed(1)
console.log(`total: ${total.found} of ${total.expected} (${percent} %), ${total.surplus} surplus`)
