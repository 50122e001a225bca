/** Temperatures, fans and power supplies. */

import type { SensorSample } from '../../protocol/stats/samples.ts'
import { sensorsTable } from '../../tables/host/sensors.ts'
import type { PartialRow } from '../readings.ts'
import { buildRows } from '../vendors/rows.ts'
import { type Fields, requireValue, toEntries, toNumber, toText } from '../vendors/values.ts'
import type { ParsedRows } from '../vendors/vendor.ts'
import type { NxosOutputs } from './commands.ts'
import { listRows } from './output.ts'

/** The name of a table's parent depends on the platform, as in `fandetails_3k`. */
const listParts = ({ environment }: NxosOutputs, table: string): Fields[] =>
  [environment, ...toEntries(environment).map(([, part]) => part)].flatMap((part) => listRows(part, table))

/** Several sensors of a module may have one name, so the later ones are numbered. */
function listThermometers(outputs: NxosOutputs): Fields[] {
  const counts = new Map<string, number>()
  return listParts(outputs, 'tempinfo').map((row) => {
    const name = `Module${toText(row.tempmod) ?? ''} ${toText(row.sensor) ?? 'sensor'}`
    const count = (counts.get(name) ?? 0) + 1
    counts.set(name, count)
    return { ...row, name: count === 1 ? name : `${name} ${count}` }
  })
}

/** The Nexus 3000 has the number in a row of its own, or not at all. */
const listSupplies = (outputs: NxosOutputs): Fields[] =>
  listParts(outputs, 'psinfo')
    .filter((row) => Object.keys(row).some((key) => key !== 'psnum'))
    .map((row, i) => ({ ...row, name: `PowerSupply${toText(row.psnum) ?? i + 1}` }))

/** An empty bay is not a fault. */
function toStatusRow(type: string, name: unknown, value: unknown, model?: unknown): PartialRow | [] {
  const status = requireValue(toText(value), 'status')
  if (/^(?:absent|not ?present)/i.test(status)) return []
  const description = toText(toText(model)?.replace(/^-+$/, ''))
  const row = { type, name: requireValue(toText(name), 'name'), description }
  if (/^(?:ok|normal)$/i.test(status)) return { ...row, state: 'ok' }
  const state = /^minor/i.test(status) ? 'high' : /^major/i.test(status) ? 'crit' : undefined
  const isUnknown = /^(?:none|unknown|n\/a)$/i.test(status)
  return { ...row, state: state ?? (isUnknown ? 'absent' : 'bad'), message: `its state is "${status}"` }
}

export function parseSensors(outputs: NxosOutputs): ParsedRows | undefined {
  const parts: Parameters<typeof toStatusRow>[] = []
  for (const row of listThermometers(outputs)) parts.push(['temp', row.name, row.alarmstatus])
  for (const row of listParts(outputs, 'faninfo'))
    parts.push(['fan', row.fanname, row.fanstatus, row.fanmodel])
  for (const row of listSupplies(outputs))
    parts.push(['psu', row.name, row.ps_status ?? row.ps_status_3k, row.psmodel])
  // A virtual switch has none.
  return parts.length > 0 ? buildRows(sensorsTable, parts, (part) => toStatusRow(...part)) : undefined
}

export function parseSensorSamples(outputs: NxosOutputs): SensorSample[] {
  const toSample = (row: Fields, quantity: SensorSample['quantity'], key: string) => {
    const name = toText(row.name)
    const value = toNumber(toText(row[key])?.replace(/W$/, ''))
    return name && value !== undefined ? [{ name, quantity, value }] : []
  }
  return [
    ...listThermometers(outputs).flatMap((row) => toSample(row, 'temperature', 'curtemp')),
    ...listSupplies(outputs).flatMap((row) => toSample(row, 'power', 'actual_out')),
  ]
}
