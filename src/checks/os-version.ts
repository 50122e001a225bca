import { checkSpecs } from '../protocol/query/check-specs.ts'
import type { StoredRow } from '../tables/core/table.ts'
import { inventoryBriefTable, osTable as table } from '../tables/host/inventory.ts'
import { lacksFields, requireMajorityValue, toFinding } from './engine/row-tests.ts'
import type { CheckDefinition } from './engine/types.ts'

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
        // A vendor has a line of releases for each platform.
        const toPlatform = ({ hostname, row }: StoredRow) =>
          snapshot.isPolled(hostname)
            ? `${row.name} ${snapshot.rows(inventoryBriefTable, hostname)![0]!.row.switch}`
            : String(row.name)
        const rules = new Map(
          [...Map.groupBy(systems, toPlatform)].map(([platform, group]) => [
            platform,
            requireMajorityValue(group, () => platform, 'version', 'release'),
          ]),
        )
        return (hostname) => {
          const rows = listSwitchSystems(hostname).filter(
            ({ row }) => !lacksFields(snapshot, hostname, row, ['version']),
          )
          const findings = rows.flatMap((system) => {
            const { row, agentTime: since } = system
            const about = { os: String(row.name) }
            if ((row.version ?? null) === null) return toFinding({ unknown: 'OS release unknown' }, about)
            const mismatch = rules.get(toPlatform(system))!(row)
            return mismatch ? { ...toFinding(mismatch, about), since } : []
          })
          return { checked: rows.length, findings }
        }
      },
    },
  ],
}
