/**
 * Scores the drivers on cases with expectations: `node bench/device-cases.ts <file.json.gz>...`. A file has a
 * case or a list of them. `upstream` has another tool's unverified readings of the same walk.
 */

import { readFileSync } from 'node:fs'
import { gunzipSync } from 'node:zlib'
import { type RecordedCommands, RecordedRunner } from '../lab/replay/recorded-runner.ts'
import type { DeviceSession, PollResult } from '../src/collect/driver.ts'
import { decodeRecordedValue, SavedWalkReader } from '../src/collect/snmp/saved-walk.ts'
import { VENDORS } from '../src/collect/vendor-list.ts'
import { CommandSession } from '../src/poller/commands/session.ts'
import { SnmpSession } from '../src/poller/snmp/session.ts'
import type { Row } from '../src/tables/core/table.ts'
import { FakeNetwork } from '../test/support/query/fake-network.ts'
import { NOW, show } from '../test/support/query/fake-reader.ts'
import { addPolledNode } from '../test/support/query/polled-network.ts'

type Tables = Readonly<Record<string, readonly Row[] | undefined>>
type RecordedDevice =
  | { readonly os: 'snmp'; readonly walk: readonly (readonly [oid: string, tag: string, value: string])[] }
  | { readonly os: keyof typeof VENDORS; readonly commands: RecordedCommands }

interface DeviceCase {
  readonly name: string
  readonly devices: Readonly<Record<string, RecordedDevice>>
  /** Rows and tables are those of the device `dev`. */
  readonly want: Partial<
    Record<'rows' | 'absent', Tables> & Record<'complete' | 'quiet' | 'fails' | 'masked', string[]>
  >
  readonly upstream?: Tables
}

/** The readings are of different moments or averages. */
const TOLERANCE_PERCENT = 10

const openSession = (device: RecordedDevice): DeviceSession =>
  device.os === 'snmp'
    ? new SnmpSession(
        new SavedWalkReader(
          new Map(device.walk.map(([oid, tag, text]) => [oid, decodeRecordedValue(tag, text)])),
        ),
      )
    : new CommandSession(VENDORS[device.os], new RecordedRunner(device.commands))

const hasRow = (network: FakeNetwork, table: string, wanted: Row): boolean =>
  network
    .rows(table)
    .some(
      ({ hostname, row }) =>
        hostname === 'dev' &&
        Object.entries(wanted).every(([field, value]) => [row[field]].flat().includes(value as string)),
    )

async function listUnmet(
  { want }: DeviceCase,
  network: FakeNetwork,
  polls: readonly PollResult[],
): Promise<string[]> {
  const unmet: string[] = []
  for (const kind of ['rows', 'absent'] as const)
    for (const [table, rows = []] of Object.entries(want[kind] ?? {}))
      for (const row of rows)
        if (hasRow(network, table, row) !== (kind === 'rows'))
          unmet.push(`${kind} ${table} ${JSON.stringify(row)}`)
  for (const [{ name }, reading] of polls.flatMap(({ tables }) => [...tables]))
    if (want.complete?.includes(name) && (reading.state !== 'read' || reading.leftOut))
      unmet.push(`complete ${name}`)
  for (const kind of ['quiet', 'fails'] as const)
    for (const check of want[kind] ?? []) {
      const { body } = await show({ question: `check-${check}`, args: { json: true } }, network.reader(), NOW)
      if ((JSON.parse(body).verdict === 'failed') !== (kind === 'fails')) unmet.push(`${kind} ${check}`)
    }
  const config = JSON.stringify(network.rows('config'))
  return [
    ...unmet,
    ...(want.masked ?? []).filter((text) => config.includes(text)).map((text) => `masked ${text}`),
  ]
}

/** Lists, for each thing that upstream reports, whether netq has it. */
function compareHardware(
  upstream: Tables,
  network: FakeNetwork,
  { sensors = [], resources }: PollResult,
): [string, boolean][] {
  const { cpu = [], memory = [], bgp = [], neighbors = [], states = [] } = upstream
  const reported = Map.groupBy(upstream.sensors ?? [], (sensor) => sensor.sensor_class)
  const temperatures = reported.get('temperature') ?? []
  const celsius = sensors.filter(({ quantity }) => quantity === 'temperature')
  const faults = (reported.get('state') ?? []).filter(
    ({ state_name: name, sensor_descr: text, sensor_current: value }) =>
      /fan|power|psu|suppl|pwr/i.test(`${name} ${text}`) &&
      states.some(
        (one) =>
          one.state_name === name &&
          one.state_value === value &&
          [1, 2].includes(Number(one.state_generic_value)),
      ),
  )
  const failed = network.rows('sensors').filter(({ row }) => row.type !== 'temp' && row.state === 'bad')
  const isNear = (
    rows: readonly Row[],
    field: string,
    value: number | undefined,
    tolerance = TOLERANCE_PERCENT,
  ) => rows.some((row) => Math.abs(Number(row[field]) - Number(value)) <= tolerance)
  const cdp = neighbors.filter(({ protocol }) => protocol === 'cdp')
  const results: [string, readonly unknown[], boolean][] = [
    [
      'temperatures',
      temperatures,
      celsius.some(({ value }) => isNear(temperatures, 'sensor_current', value, 1)),
    ],
    ['CPU', cpu, isNear(cpu, 'processor_usage', resources?.cpuPercent)],
    ['memory', memory, isNear(memory, 'mempool_perc', resources?.memoryPercent)],
    ['failed fans and supplies', faults, failed.length >= faults.length],
    ['failures that upstream confirms', failed, failed.length <= faults.length],
    ['BGP sessions', bgp, network.rows('bgp').length >= bgp.length],
    ['CDP neighbors', cdp, cdp.every(({ ifName }) => hasRow(network, 'lldp', { interface: ifName! }))],
  ]
  return results.filter(([, rows]) => rows.length > 0).map(([name, , isMet]) => [name, isMet])
}

const scores: { measure: string; name: string; isMet: boolean }[] = []
for (const file of process.argv.slice(2))
  for (const item of [JSON.parse(gunzipSync(readFileSync(file)).toString())].flat() as DeviceCase[]) {
    const { name, devices, upstream } = item
    const network = new FakeNetwork()
    const polls = new Map<string, PollResult[]>()
    for (const [hostname, device] of Object.entries(devices))
      polls.set(hostname, await addPolledNode(network, hostname, device.os, openSession(device)))
    const unmet = await listUnmet(item, network, polls.get('dev') ?? [])
    if (unmet.length > 0) console.log(`${name}: ${unmet.length} unmet, such as ${unmet[0]}`)
    scores.push({ measure: 'cases', name, isMet: unmet.length === 0 })
    for (const [measure, isMet] of upstream ? compareHardware(upstream, network, polls.get('dev')![1]!) : [])
      scores.push({ measure, name, isMet })
  }
for (const [measure, all] of Map.groupBy(scores, (score) => score.measure)) {
  const missed = all.filter(({ isMet }) => !isMet).map(({ name }) => name)
  console.log(
    `${measure}: ${all.length - missed.length} of ${all.length}${missed.length > 0 ? `; not ${missed.join(', ')}` : ''}`,
  )
}
