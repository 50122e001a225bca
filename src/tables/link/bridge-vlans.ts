import {
  getNumber,
  getObjects,
  getString,
  getStrings,
  type JsonObject,
  parseJsonObjects,
  parseJsonOutput,
  unexpectedOutputError,
} from '../core/json.ts'
import type { TableSource } from '../core/table.ts'

/** Ranges are kept as ranges: a trunk of 4,094 VLANs is one object a port, not 4,094. */
export const bridgeVlanSource: TableSource = {
  argv: ['bridge', '-compressvlans', '-j', 'vlan', 'show'],
  triggers: ['link'],
  isEventDriven: true,
}

export interface PortVlans {
  /** `13` or `20-30`, by number. */
  readonly vlans: readonly string[]
  /** The VLAN of untagged frames that come in, if there is one. */
  readonly pvid: number | null
}

/**
 * The VLANs of bridge ports by interface. Throws an Error with one sentence if the output is something else.
 */
export function parsePortVlans(output: string): Map<string, PortVlans> {
  const ports = portsOf(output).map((port): [string, PortVlans] => {
    const entries = getObjects(port, 'vlans')
      .map((entry) => ({
        first: getNumber(entry, 'vlan') ?? 0,
        last: getNumber(entry, 'vlanEnd'),
        untagged: getStrings(entry, 'flags').includes('PVID'),
      }))
      .sort((a, b) => a.first - b.first)
    const vlans = entries.map(({ first, last }) => (last === undefined ? `${first}` : `${first}-${last}`))
    return [getString(port, 'ifname')!, { vlans, pvid: entries.find((one) => one.untagged)?.first ?? null }]
  })
  return new Map(ports)
}

/** Before iproute2 4.20 the ports were the keys of one object, and the VLANs their values. */
function portsOf(output: string): JsonObject[] {
  const { argv } = bridgeVlanSource
  const answer = parseJsonOutput(output, argv)
  if (typeof answer !== 'object' || answer === null || Array.isArray(answer))
    return parseJsonObjects(output, argv, ['ifname'])
  const ports = Object.entries(answer).map(([ifname, vlans]) => ({ ifname, vlans: vlans as unknown }))
  if (!ports.every(({ vlans }) => Array.isArray(vlans)))
    throw unexpectedOutputError(argv, 'expected a JSON array of objects')
  return ports
}

/** VLANs of several ports as one list: what overlaps or follows is one range. */
export function mergeVlanRanges(vlans: readonly string[]): string[] {
  const ranges = vlans
    .map((text) => text.split('-').map(Number))
    .map(([first = 0, last = first]) => ({ first, last }))
    .sort((a, b) => a.first - b.first)
  const joined: { first: number; last: number }[] = []
  for (const { first, last } of ranges) {
    const before = joined.at(-1)
    if (before && first <= before.last + 1) before.last = Math.max(before.last, last)
    else joined.push({ first, last })
  }
  return joined.map(({ first, last }) => (first === last ? `${first}` : `${first}-${last}`))
}
