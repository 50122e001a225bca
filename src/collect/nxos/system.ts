/** The inventory, the clock, and the parts of a poll that are not tables. */

import { boardInventoryTable, inventoryBriefTable, osTable } from '../../tables/host/inventory.ts'
import { ntpTable } from '../../tables/host/ntp.ts'
import type { PollResult, PollScope } from '../driver.ts'
import type { PartialRow } from '../readings.ts'
import { buildRows } from '../vendors/rows.ts'
import { getAt, requireValue, toInteger, toObject, toText } from '../vendors/values.ts'
import type { ParsedRows, TableParser } from '../vendors/vendor.ts'
import type { NxosCommand, NxosOutputs } from './commands.ts'
import { listKnownInterfaces } from './interfaces.ts'
import { parseCounters } from './links.ts'
import { listRows, requireRows } from './output.ts'
import { parseSensorSamples } from './sensors.ts'

function getRelease({ version }: NxosOutputs): string | undefined {
  const { nxos_ver_str, sys_ver_str, kickstart_ver_str } = toObject(version)
  return toText(nxos_ver_str) ?? toText(sys_ver_str) ?? toText(kickstart_ver_str)
}

const getModel = ({ version }: NxosOutputs) =>
  toText(getAt(version, 'chassis_id'))?.replace(/ chassis.*/i, '')

const toOsRow = (outputs: NxosOutputs): PartialRow => ({
  name: 'NX-OS',
  version: requireValue(getRelease(outputs), '"nxos_ver_str"'),
})

function toBoardRow(outputs: NxosOutputs): PartialRow {
  const chassis = listRows(outputs.inventory, 'inv').find(({ name }) => /^"?Chassis/.test(`${name}`))
  return {
    vendor: 'Cisco',
    model: requireValue(toText(chassis?.productid) ?? getModel(outputs), '"chassis_id"'),
    serialNo: toText(chassis?.serialnum) ?? toText(getAt(outputs.version, 'proc_board_id')),
    rev: toText(chassis?.vendorid),
  }
}

const toBriefRow = (outputs: NxosOutputs): PartialRow => ({
  switch: toBoardRow(outputs).model,
  os: 'NX-OS',
  cpu: toText(getAt(outputs.version, 'cpu_name')) ?? 'unknown',
})

export const INVENTORY_PARSERS = (
  [
    [osTable, toOsRow],
    [boardInventoryTable, toBoardRow],
    [inventoryBriefTable, toBriefRow],
  ] as const
).map(
  ([table, toRow]): TableParser<NxosCommand> => ({
    table,
    needs: ['version'],
    uses: ['inventory'],
    parse: (outputs) => buildRows(table, [outputs], toRow),
  }),
)

const MAX_STRATUM = 15

/** `*` marks the selected server. An address in 127.127.0.0/16 is the device's own clock. */
export function parseNtp({ ntp }: NxosOutputs): ParsedRows {
  const peers = requireRows(ntp, 'peersstatus', /^totalpeers$/)
  if (peers.length === 0) return { rows: [] }
  const { remote, st, reach } = peers.find(({ syncmode }) => toText(syncmode) === '*') ?? {}
  const server = toText(remote)
  const stratum = toInteger(st) ?? MAX_STRATUM
  const isInSync = Number(reach) > 0 && stratum < MAX_STRATUM && !server?.startsWith('127.127.')
  const source = isInSync && { currentServer: server, stratum: stratum + 1 }
  return buildRows(ntpTable, [{ ntpApp: 'ntp', ntpSync: isInSync ? 'yes' : 'no', ...source }], (row) => row)
}

const UPTIME_UNITS_MS = { days: 86_400_000, hrs: 3_600_000, mins: 60_000, secs: 1000 }

export function parseSystem(outputs: NxosOutputs, scope: PollScope): Omit<PollResult, 'tables'> {
  if (scope === 'tables') return { sensors: parseSensorSamples(outputs) }
  const version = toObject(outputs.version)
  const release = getRelease(outputs)
  const uptimeMs = Object.entries(UPTIME_UNITS_MS).reduce(
    (sum, [unit, ms]) => sum + (toInteger(version[`kern_uptm_${unit}`]) ?? Number.NaN) * ms,
    0,
  )
  return {
    systemName: toText(version.host_name),
    description: release && `Cisco NX-OS ${release} on ${getModel(outputs) ?? 'an unknown model'}`,
    uptimeMs: Number.isNaN(uptimeMs) ? undefined : uptimeMs,
    ...parseCounters(listKnownInterfaces(outputs)),
  }
}
