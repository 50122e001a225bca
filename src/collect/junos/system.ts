/** The inventory, and the parts of a poll that are not tables. */

import { boardInventoryTable, inventoryBriefTable, osTable } from '../../tables/host/inventory.ts'
import type { PollResult, PollScope } from '../driver.ts'
import type { PartialRow } from '../readings.ts'
import { buildRows } from '../vendors/rows.ts'
import { getAt, requireValue, toInteger } from '../vendors/values.ts'
import type { TableParser } from '../vendors/vendor.ts'
import type { JunosCommand, JunosOutputs } from './commands.ts'
import { findElement, getText, listElements, listRoots } from './elements.ts'
import { parseCounters } from './links.ts'
import { parseOptics, parseSensorSamples } from './sensors.ts'

function readIdentity({ version }: JunosOutputs) {
  const [root] = listRoots(version, 'system-information', 'software-information')
  // Older releases have the version only in the comments of their packages.
  const comment = getText(listElements(root, 'package-information')[0], 'comment')
  return {
    hostname: getText(root, 'host-name'),
    version:
      getText(root, 'os-version') ?? getText(root, 'junos-version') ?? /\[(\S+)\]/.exec(comment ?? '')?.[1],
    model: getText(root, 'hardware-model') ?? getText(root, 'product-model'),
    serialNo: getText(root, 'serial-number'),
  }
}

type Identity = ReturnType<typeof readIdentity>

const toOsRow = ({ version }: Identity): PartialRow => ({
  name: 'Junos',
  version: requireValue(version, 'version'),
})

const toBoardRow = ({ model, serialNo }: Identity): PartialRow => ({
  vendor: 'Juniper',
  model: requireValue(model, 'model'),
  serialNo,
})

const toBriefRow = ({ model }: Identity): PartialRow => ({
  switch: requireValue(model, 'model'),
  os: 'Junos',
  cpu: 'unknown',
})

export const INVENTORY_PARSERS = (
  [
    [osTable, toOsRow],
    [boardInventoryTable, toBoardRow],
    [inventoryBriefTable, toBriefRow],
  ] as const
).map(
  ([table, toRow]): TableParser<JunosCommand> => ({
    table,
    needs: ['version'],
    parse: (outputs) => buildRows(table, [readIdentity(outputs)], toRow),
  }),
)

export function parseSystem(outputs: JunosOutputs, scope: PollScope): Omit<PollResult, 'tables'> {
  if (scope === 'tables')
    return { sensors: parseSensorSamples(outputs), optics: parseOptics(outputs), ...parseCounters(outputs) }
  const { hostname, version, model } = readIdentity(outputs)
  const [uptime] = listRoots(outputs.uptime, 'system-uptime-information')
  const sinceBoot = findElement(uptime, 'system-booted-time', 'time-length')
  const seconds = toInteger(getAt(sinceBoot, 'attributes', 'junos:seconds'))
  return {
    systemName: hostname,
    description: version && `Juniper Junos ${version} on ${model ?? 'an unknown model'}`,
    uptimeMs: seconds === undefined ? undefined : seconds * 1000,
  }
}
