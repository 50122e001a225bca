import { naturalCompare } from '../../../base/text/format/natural-sort.ts'
import { subtractList } from '../../../base/text/parse/subtract-list.ts'
import {
  defineLocalVtySource,
  type FrrVtySource,
  POLL_AFTER_CONFIG_CHANGE,
  POLL_AFTER_LINK_CHANGE,
} from '../../../tables/core/source-definitions.ts'
import type { Row } from '../../../tables/core/table.ts'
import { ripTable } from '../../../tables/routing/rip.ts'
import { splitFrrPathspaces } from '../core/frr.ts'
import { unexpectedOutputError } from '../core/json.ts'
import { defineLinuxTable } from '../core/linux-table.ts'
import { matchInteger } from '../core/text-fields.ts'

const schedule = { ...POLL_AFTER_LINK_CHANGE, ...POLL_AFTER_CONFIG_CHANGE }

/** These commands have neither JSON nor `vrf all`. */
const ripSource = defineLocalVtySource('ripd', 'show ip rip status', schedule)
const ripngSource = defineLocalVtySource('ripngd', 'show ipv6 ripng status', schedule)

/** Returns the first word of each line that is indented below a heading. */
function listSection(text: string, heading: RegExp): string[] {
  const lines = /^(?: {4}.*\n)*/.exec(text.split(heading)[1] ?? '')![0]
  return lines.match(/(?<=^ {4})\S+/gm)?.sort(naturalCompare) ?? []
}

/** Three default update intervals, and less than the baseline needs to learn a neighbor. */
const MIN_SILENCE_SECONDS = 90

/**
 * FRR lists an address for 180 s after any packet, whatever the timers are. That includes the one request
 * with which a listener starts, so only those that keep sending count as neighbors.
 */
function listNeighbors(text: string, updateInterval: number | null, timeout: number | null): string[] {
  const maxSilence = Math.min(timeout ?? Infinity, Math.max(MIN_SILENCE_SECONDS, 3 * (updateInterval ?? 0)))
  return [...text.matchAll(/^ {4}(\S+)\s+\d+ +\d+ +\d+ +(\d\d):(\d\d):(\d\d)/gm)]
    .filter(
      ([, , hours, minutes, seconds]) =>
        3600 * Number(hours) + 60 * Number(minutes) + Number(seconds) <= maxSilence,
    )
    .map(([, address]) => address!)
    .sort(naturalCompare)
}

function parseInstances(output: string | undefined, source: FrrVtySource, protocol: string): Row[] {
  return splitFrrPathspaces(output).flatMap(({ text, qualifyDaemon }) => {
    if (!text.includes('Routing Protocol is')) return []
    if (!text.includes('Routing Information Sources:'))
      throw unexpectedOutputError(source, 'the list of neighbors is missing')
    const passiveInterfaces = listSection(text, /^ {2}Passive Interface\(s\):\n/m)
    const updateInterval = matchInteger(text, /Sending updates every (\d+)/)
    const timeout = matchInteger(text, /Timeout after (\d+)/)
    return {
      daemon: qualifyDaemon(source.daemon),
      protocol,
      interfaces: subtractList(listSection(text, /^ {4}Interface +Send.*\n/m), passiveInterfaces),
      passiveInterfaces,
      neighbors: listNeighbors(text, updateInterval, timeout),
      updateInterval,
      timeout,
    }
  })
}

export const linuxRipTable = defineLinuxTable(ripTable, {
  sources: [ripSource, ripngSource],
  parse: ([rip, ripng]) => [
    ...parseInstances(rip, ripSource, 'RIP'),
    ...parseInstances(ripng, ripngSource, 'RIPng'),
  ],
})
