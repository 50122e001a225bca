import {
  type BirdSource,
  defineBirdSource,
  POLL_AFTER_LINK_CHANGE,
} from '../../../tables/core/source-definitions.ts'
import type { Row } from '../../../tables/core/table.ts'
import { type OspfNeighbor, toOspfRow } from '../../../tables/routing/ospf-row.ts'
import { type BirdResponse, splitBirdResponses } from '../core/bird.ts'
import { matchInteger } from '../core/text-fields.ts'

/** Names each OSPF protocol, because BIRD up to 2.0.7 refuses the commands otherwise if it has several. */
export const birdOspfSource: BirdSource = {
  ...defineBirdSource(['show status', 'show protocols'], POLL_AFTER_LINK_CHANGE),
  listFollowUps: (replies) =>
    [...replies.matchAll(/^(\S+) +OSPF +\S+ +up /gm)].flatMap(([, name]) => [
      `show ospf interface '${name}'`,
      `show ospf neighbors '${name}'`,
    ]),
}

const NETWORK_TYPES = new Map([
  ['ptp', 'Point-to-point'],
  ['ptmp', 'Point-to-multipoint'],
  ['broadcast', 'Broadcast'],
  ['nbma', 'NBMA'],
])

const NEIGHBOR_PATTERN = /^([\d.]+)\s+\d+\s+([\w-]+)\/\S+\s+\S+\s+(\S+)\s+(\S+)/gm

export function parseBirdOspf(output: string | undefined): Row[] {
  return splitBirdResponses(output).flatMap((response) => {
    // Each protocol has one section of interfaces and one of neighbors.
    const sections = response.text.split(/^(?=\S+:$)/m).slice(1)
    const byProtocol = Map.groupBy(sections, (section) => section.split(':\n', 1)[0]!)
    return [...byProtocol].flatMap(([protocol, parts]) => parseProtocol(response, protocol, parts.join('')))
  })
}

function parseProtocol({ name, routerId }: BirdResponse, protocol: string, text: string): Row[] {
  // Every release marks OSPFv3 by the end of this name.
  const daemon = `${name}/${protocol}/${/^Interface \S+ \(IID /m.test(text) ? 'ospf6d' : 'ospfd'}`
  const neighbors = [...text.matchAll(NEIGHBOR_PATTERN)].map(
    ([, id, state, port, address]): OspfNeighbor => ({
      interfaceKey: `${daemon} ${port}`,
      id: id!,
      address: address!,
      state: state!,
    }),
  )
  const isStub = (block: string) => /^\tState: .*\(stub\)/m.test(block)
  const blocks = text.match(/^Interface \S+ .*\n(?:\t.*\n)+/gm) ?? []
  // An interface is listed once per subnet. The first row of a key is kept, so stubs go last.
  return blocks
    .toSorted((a, b) => Number(isStub(a)) - Number(isStub(b)))
    .map((block) => {
      const port = block.split(' ', 2)[1]!
      const type = /^\tType: (\w+)/m.exec(block)?.[1] ?? ''
      return toOspfRow(daemon, port, neighbors, {
        vrf: null,
        area: /^\tArea: (\S+)/m.exec(block)?.[1] ?? null,
        type: port === 'lo' ? 'Loopback' : (NETWORK_TYPES.get(type) ?? 'unknown'),
        // BIRD calls an interface without carrier looped back.
        up: !/^\tState: (Down|Loopback)/m.test(block),
        passive: isStub(block),
        routerId,
        address: null,
        cost: matchInteger(block, /^\tCost: (\d+)/m),
        mtu: null,
        hello: matchInteger(block, /^\tHello timer: (\d+)/m),
        dead: matchInteger(block, /^\tDead timer: (\d+)/m),
      })
    })
}
