import { isJsonObject } from '../../../base/text/parse/json.ts'
import { defineExecSource, type JsonObject } from '../../../tables/core/source-definitions.ts'
import { parseJsonObjects, parseJsonOutput, unexpectedOutputError } from '../core/json.ts'
import { getNumber, getObjectList, getString, getStringList } from '../core/json-getters.ts'

/** `-compressvlans` prints ranges, so a trunk with 4,094 VLANs is one object instead of 4,094. */
export const bridgeVlanSource = defineExecSource(['bridge', '-compressvlans', '-j', 'vlan', 'show'], {
  triggers: ['link'],
  isEventDriven: true,
})

export interface PortVlans {
  /** VLAN IDs and ranges such as `13` and `20-30`, in ascending order. */
  readonly vlans: readonly string[]
  /** The VLAN of untagged incoming frames. */
  readonly pvid: number | null
}

/** Parses the output of `bridgeVlanSource` into a map keyed by interface name. */
export function parsePortVlans(output: string | undefined): Map<string, PortVlans> {
  if (output === undefined) return new Map()
  const ports = parsePorts(output).map((port): [string, PortVlans] => {
    const entries = getObjectList(port, 'vlans')
      .map((entry) => ({
        first: getNumber(entry, 'vlan') ?? 0,
        last: getNumber(entry, 'vlanEnd'),
        untagged: getStringList(entry, 'flags').includes('PVID'),
      }))
      .sort((a, b) => a.first - b.first)
    const vlans = entries.map(({ first, last }) => (last === undefined ? `${first}` : `${first}-${last}`))
    const pvid = entries.find(({ untagged }) => untagged)?.first ?? null
    return [getString(port, 'ifname')!, { vlans, pvid }]
  })
  return new Map(ports)
}

/** iproute2 before 4.20 prints a single object that maps each port to its VLANs. */
function parsePorts(output: string): JsonObject[] {
  const response = parseJsonOutput(output, bridgeVlanSource)
  if (!isJsonObject(response)) return parseJsonObjects(output, bridgeVlanSource, ['ifname'])
  const ports = Object.entries(response).map(([ifname, vlans]) => ({ ifname, vlans }))
  if (!ports.every(({ vlans }) => Array.isArray(vlans)))
    throw unexpectedOutputError(bridgeVlanSource, 'expected a JSON array of objects')
  return ports
}
