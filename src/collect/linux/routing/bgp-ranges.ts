import type { Row } from '../../../tables/core/table.ts'
import { bgpRangesTable } from '../../../tables/routing/bgp.ts'
import { frrConfigSource } from '../config/frr-config.ts'
import { defineLinuxTable } from '../core/linux-table.ts'
import { birdRangesSource, parseBirdRanges } from './bird-bgp.ts'

export const linuxBgpRangesTable = defineLinuxTable(bgpRangesTable, {
  sources: [frrConfigSource, birdRangesSource],
  parse: ([frr, bird]) => [...parseFrrRanges(frr), ...parseBirdRanges(bird)],
})

/** Reads the running configuration, because no command lists the ranges of all VRFs. */
function parseFrrRanges(output = ''): Row[] {
  if (!output.includes('bgp listen range')) return []
  // The interfaces of a pathspace are in a namespace that the agent does not see.
  const daemons = output.split(/^(?=! daemon )/m).filter((text) => !/^! daemon \S+\//.test(text))
  return daemons
    .flatMap((text) => text.split(/^router bgp /m).slice(1))
    .flatMap((section) => {
      const vrf = /^\S+ (?:vrf|view) (\S+)/.exec(section)?.[1] ?? 'default'
      return [...section.matchAll(/^ bgp listen range (\S+) peer-group (\S+)/gm)].map(
        ([, prefix, peerGroup]) => ({ vrf, prefix: prefix!, peerGroup: peerGroup! }),
      )
    })
}
