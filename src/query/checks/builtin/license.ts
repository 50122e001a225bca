import { checkSpecs } from '../../../model/queries/check-specs.ts'
import { licenseTable as table } from '../../../tables/host/inventory.ts'
import { type Check, judgeRows } from '../engine/types.ts'

/** A switch without a chip, as a virtual one, needs no license, and is not judged. */
export const license: Check = {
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
      judge: (evidence) => (hostname) => {
        const needed = (evidence.rows(table, hostname) ?? []).filter(({ row }) => row.state !== null)
        return judgeRows(needed, ({ row }) =>
          row.state === 'ok'
            ? undefined
            : { verdict: 'failed', about: { name: String(row.name) }, reason: `the license is ${row.state}` },
        )
      },
    },
  ],
}
