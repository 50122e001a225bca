import type { Row } from '../../../tables/core/table.ts'
import { kubeServiceTable } from '../../../tables/l3/kube-service.ts'
import { defineLinuxTable, type LinuxTableDefinition } from '../core/linux-table.ts'
import { splitCondensedOutput } from './kube-proxy/output.ts'
import { legacyIptablesSource } from './netfilter.ts'
import { rulesetSource } from './ruleset.ts'

export const linuxKubeServiceTable: LinuxTableDefinition = defineLinuxTable(kubeServiceTable, {
  sources: [rulesetSource, legacyIptablesSource],
  parse: (outputs) => outputs.flatMap((output): Row[] => JSON.parse(splitCondensedOutput(output).services)),
})
