import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { LinuxTableDefinition } from '../../../src/collect/linux/core/linux-table.ts'
import { linuxTables } from '../../../src/collect/linux/index.ts'
import type { Row, StoredRow, TableQuerySpec } from '../../../src/tables/core/table.ts'

/**
 * Output captured on a leaf built from network namespaces: a bridge, VXLAN and MACVLAN interfaces, and two
 * uplinks.
 */
export const captured = (name: string) => fixture('captured', name)

/**
 * Synthetic output in iproute2's format, for features that the capture kernel lacks: bonds, VRFs and bridge
 * VLANs.
 */
export const handwritten = (name: string) => fixture('handwritten', name)

/** Synthetic input modeled on a public bug report. The name starts with the case number. */
export const caseFixture = (name: string) => fixture('cases', name)

/** @param name the file name; the extension defaults to `.json` */
function fixture(folder: string, name: string): string {
  const file = name.includes('.') ? name : `${name}.json`
  return readFileSync(join(import.meta.dirname, '../../fixtures', folder, file), 'utf8')
}

/** Renders the matching rows as text, without the Hostname and Last Changed columns. */
export function renderRows(show: TableQuerySpec, rows: readonly Row[], args = {}): string[] {
  const columns = show.columns.filter(({ header }) => header !== 'Hostname' && header !== 'Last Changed')
  return rows
    .map((row): StoredRow => ({ hostname: 'leaf01', row, agentTime: 0, serverTime: 0 }))
    .filter(show.filter?.(args) ?? (() => true))
    .map((stored) => columns.map((column) => column.cell(stored, 0)).join(' | '))
}

export function getLinuxTable(name: string): LinuxTableDefinition {
  const table = linuxTables.find((candidate) => candidate.name === name)
  if (!table) throw new Error(`unknown table ${name}`)
  return table
}
