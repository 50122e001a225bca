import { checkSpecs } from '../protocol/query/check-specs.ts'
import type { Row } from '../tables/core/table.ts'
import { licenseTable as table } from '../tables/host/inventory.ts'
import { createRowTest } from './engine/row-tests.ts'
import type { CheckDefinition } from './engine/types.ts'

const toSubject = ({ name }: Row) => ({ name: String(name) })
/** A switch without an ASIC, such as a virtual one, needs no license. */
const needsLicense = ({ state }: Row) => state !== null

export const licenseCheck: CheckDefinition = {
  line: checkSpecs.license,
  reads: [table],
  columns: { name: 'Name' },
  summary: [
    ['Total Nodes', 'totalNodeCount', 'nodes'],
    ['Failed Nodes', 'failedNodeCount', 'failedNodes'],
    ['Checked Licenses', 'checkedLicenseCount', 'checkedItems'],
    ['Failed Licenses', 'failedLicenseCount', 'failedItems'],
  ],
  tests: [
    createRowTest('License Validity', { table, toSubject, where: needsLicense }, ({ state }) =>
      state === 'ok' ? undefined : `the license is ${state}`,
    ),
  ],
}
