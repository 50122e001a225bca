import { checkSpecs } from '../../../model/queries/check-specs.ts'
import { inventoryBriefTable, osTable as table } from '../../../tables/host/inventory.ts'
import { findMostCommon } from '../engine/consistency.ts'
import type { CheckDefinition, TestFinding } from '../engine/types.ts'

/** Compares the OS releases of switches that run the same OS. Servers are skipped. */
export const osCheck: CheckDefinition = {
  line: checkSpecs.os,
  reads: [table, inventoryBriefTable],
  columns: [['OS', 'os']],
  summary: [
    ['Total Nodes', 'checkedNodeCount', 'nodes'],
    ['Checked Switches', 'checkedSwitchCount', 'things'],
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
        const byName = Map.groupBy(snapshot.hostnames.flatMap(listSwitchSystems), ({ row }) => row.name)
        const majority = new Map(
          [...byName].map(([name, rows]) => [name, findMostCommon(rows.map(({ row }) => row.version))]),
        )
        return (hostname) => {
          const systems = listSwitchSystems(hostname)
          const findings = systems.flatMap(({ row: { name, version }, agentTime: since }): TestFinding[] => {
            const about = { os: String(name) }
            if (version === null || version === undefined)
              return [{ verdict: 'unknown', about, reason: 'OS release unknown' }]
            const expected = majority.get(name)
            if (version === expected) return []
            return [
              {
                verdict: 'failed',
                about,
                reason: `release ${version} (other nodes: ${expected})`,
                since,
              },
            ]
          })
          return { checked: systems.length, findings }
        }
      },
    },
  ],
}
