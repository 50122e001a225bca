import { checkSpecs } from '../../../model/queries/check-specs.ts'
import { inventoryBriefTable, osTable as table } from '../../../tables/host/inventory.ts'
import { mostOften } from '../engine/consistency.ts'
import type { Check, Finding } from '../engine/types.ts'

/** Servers have releases of their own: only switches are compared, with those of the same system. */
export const os: Check = {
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
      judge(evidence) {
        const systemsOf = (hostname: string) => {
          const isSwitch = evidence
            .rows(inventoryBriefTable, hostname)
            ?.some(({ row }) => (row.switch ?? row.asic ?? null) !== null)
          return isSwitch ? (evidence.rows(table, hostname) ?? []) : []
        }
        const all = Map.groupBy(evidence.hostnames.flatMap(systemsOf), ({ row }) => row.name)
        const usual = new Map(
          [...all].map(([name, rows]) => [name, mostOften(rows.map(({ row }) => row.version))]),
        )
        return (hostname) => {
          const systems = systemsOf(hostname)
          const findings = systems.flatMap(({ row: { name, version }, agentTime: since }): Finding[] => {
            const about = { os: String(name) }
            if (version === null || version === undefined)
              return [{ verdict: 'unknown', about, reason: 'its release is not known' }]
            const expected = usual.get(name)
            if (version === expected) return []
            return [
              {
                verdict: 'failed',
                about,
                reason: `release ${version}, elsewhere ${expected}`,
                since,
              },
            ]
          })
          return { of: systems.length, findings }
        }
      },
    },
  ],
}
