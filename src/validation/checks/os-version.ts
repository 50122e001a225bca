import { checkSpecs } from '../../model/queries/check-specs.ts'
import { inventoryBriefTable, osTable as table } from '../../tables/host/inventory.ts'
import { requireMajorityValue, toFinding } from '../engine/row-tests.ts'
import type { CheckDefinition } from '../engine/types.ts'

/** Compares the OS releases of switches that run the same OS. Servers are skipped. */
export const osVersionCheck: CheckDefinition = {
  line: checkSpecs.os,
  reads: [table, inventoryBriefTable],
  columns: { os: 'OS' },
  summary: [
    ['Total Nodes', 'checkedNodeCount', 'nodes'],
    ['Checked Switches', 'checkedSwitchCount', 'checkedItems'],
    ['Failed Switches', 'failedNodeCount', 'failedNodes'],
    ['Unknown Nodes', 'unknownNodeCount', 'unknownNodes'],
  ],
  tests: [
    {
      name: 'Same Release',
      needs: [table, inventoryBriefTable],
      createEvaluator(snapshot) {
        const listSwitchSystems = (hostname: string) => {
          const isSwitch = snapshot
            .rows(inventoryBriefTable, hostname)
            ?.some(({ row }) => (row.switch ?? row.asic ?? null) !== null)
          return isSwitch ? (snapshot.rows(table, hostname) ?? []) : []
        }
        const systems = snapshot.hostnames.flatMap(listSwitchSystems)
        const findMismatch = requireMajorityValue(systems, ({ name }) => String(name), 'version', 'release')
        return (hostname) => {
          const rows = listSwitchSystems(hostname)
          const findings = rows.flatMap(({ row, agentTime: since }) => {
            const about = { os: String(row.name) }
            if ((row.version ?? null) === null) return toFinding({ unknown: 'OS release unknown' }, about)
            const mismatch = findMismatch(row)
            return mismatch ? { ...toFinding(mismatch, about), since } : []
          })
          return { checked: rows.length, findings }
        }
      },
    },
  ],
}
