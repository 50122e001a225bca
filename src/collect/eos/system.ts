/** The inventory, and the parts of a poll that are not tables. */

import { boardInventoryTable, inventoryBriefTable, osTable } from '../../tables/host/inventory.ts'
import type { PollResult, PollScope } from '../driver.ts'
import type { PartialRow } from '../readings.ts'
import { findSetting } from '../vendors/config.ts'
import { buildRows } from '../vendors/rows.ts'
import { type Fields, getAt, requireValue, toMac, toNumber, toObject, toText } from '../vendors/values.ts'
import type { TableParser } from '../vendors/vendor.ts'
import type { EosCommand, EosOutputs } from './commands.ts'
import { parseConfig } from './config.ts'
import { listKnownInterfaces } from './interfaces.ts'
import { parseCounters } from './links.ts'
import { parseOptics, parseSensorSamples } from './sensors.ts'

const toOsRow = ({ version }: Fields): PartialRow => ({
  name: 'EOS',
  version: requireValue(toText(version), '"version"'),
})

const toBoardRow = (version: Fields): PartialRow => ({
  vendor: toText(version.mfgName) ?? 'Arista',
  model: requireValue(toText(version.modelName), '"modelName"'),
  baseMac: toMac(version.systemMacAddress),
  serialNo: toText(version.serialNumber),
  rev: toText(version.hardwareRevision),
})

const toBriefRow = ({ modelName, architecture }: Fields): PartialRow => ({
  switch: requireValue(toText(modelName), '"modelName"'),
  os: 'EOS',
  cpu: toText(architecture) ?? 'unknown',
})

export const INVENTORY_PARSERS = (
  [
    [osTable, toOsRow],
    [boardInventoryTable, toBoardRow],
    [inventoryBriefTable, toBriefRow],
  ] as const
).map(
  ([table, toRow]): TableParser<EosCommand> => ({
    table,
    needs: ['version'],
    parse: ({ version }) => buildRows(table, [toObject(version)], toRow),
  }),
)

export function parseSystem(outputs: EosOutputs, scope: PollScope): Omit<PollResult, 'tables'> {
  if (scope === 'tables') {
    const configured = findSetting(parseConfig(outputs.config), /^hostname (\S+)$/)
    return {
      systemName: toText(getAt(outputs.hostname, 'hostname') ?? configured),
      sensors: parseSensorSamples(outputs),
      optics: parseOptics(outputs),
    }
  }
  const { version, modelName, uptime } = toObject(outputs.version)
  const seconds = toNumber(uptime)
  return {
    description:
      toText(version) && `Arista EOS ${toText(version)} on ${toText(modelName) ?? 'an unknown model'}`,
    uptimeMs: seconds === undefined ? undefined : Math.round(seconds * 1000),
    ...parseCounters(listKnownInterfaces(outputs)),
  }
}
