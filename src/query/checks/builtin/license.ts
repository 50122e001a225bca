import { checkSpecs } from '../../../model/queries/check-specs.ts'
import { licenseTable as table } from '../../../tables/host/inventory.ts'
import { type CheckDefinition, evaluateRows } from '../engine/types.ts'

/** A switch without an ASIC, such as a virtual one, needs no license and is skipped. */
export const licenseCheck: CheckDefinition = {
  line: checkSpecs.license,
  reads: [table],
  columns: [['Name', 'name']],
  summary: [
    ['Total Nodes', 'totalNodeCount', 'nodes'],
    ['Failed Nodes', 'failedNodeCount', 'failedNodes'],
    ['Checked Licenses', 'checkedLicenseCount', 'things'],
    ['Failed Licenses', 'failedLicenseCount', 'failedThings'],
  ],
  tests: [
    {
      name: 'License Validity',
      needs: [table],
      createEvaluator: (snapshot) => (hostname) => {
        const licenses = (snapshot.rows(table, hostname) ?? []).filter(({ row }) => row.state !== null)
        return evaluateRows(licenses, ({ row }) =>
          row.state === 'ok'
            ? undefined
            : { verdict: 'failed', about: { name: String(row.name) }, reason: `the license is ${row.state}` },
        )
      },
    },
  ],
}
