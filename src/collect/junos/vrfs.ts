/** The routing instances that interfaces belong to. */

import { DEFAULT_VRF } from '../readings.ts'
import { getAt, memoizeLast, toEntries, toList, toText } from '../vendors/values.ts'
import { getText, hasElement, listElements, toVrf } from './elements.ts'

type VrfLookup = (unit: string) => string | undefined

const LAYER2_TYPES = /^(virtual-switch|mac-vrf|evpn|vpls|l2vpn|layer2-control)/

/** Returns the VRF of a unicast table. Tables such as `:vxlan.inet.0` and `inet.3` have none. */
export function findTableVrf(table: string | undefined): string | undefined {
  const match = /^(?:(?!:|__)(.+)\.)?inet6?\.0$/.exec(table ?? '')
  return match ? (match[1] ?? DEFAULT_VRF) : undefined
}

/** The units that join a device's own cards are in instances such as `__juniper_private1__`. */
function listMembers(output: unknown): (readonly [unit?: string | undefined, vrf?: string | undefined])[] {
  const running = listElements(output, 'instance-information', 'instance-core')
    .filter((instance) => !LAYER2_TYPES.test(getText(instance, 'instance-type') ?? ''))
    .flatMap((instance) =>
      listElements(instance, 'instance-interface').map(
        (one) => [getText(one, 'interface-name'), toVrf(getText(instance, 'instance-name'))] as const,
      ),
    )
  const configured = listElements(output, 'configuration', 'routing-instances', 'instance')
    .filter((instance) => !LAYER2_TYPES.test(toText(getAt(instance, 'instance-type')) ?? ''))
    .flatMap((instance) =>
      toList(getAt(instance, 'interface')).map(
        (one) => [toText(getAt(one, 'name')), toText(getAt(instance, 'name'))] as const,
      ),
    )
  return [...running, ...configured]
}

/** A unit whose connected routes are leaked into another table has an unknown VRF. */
function inferFromRoutes(output: unknown): VrfLookup {
  const vrfs = new Map<string | undefined, string | undefined>()
  for (const table of listElements(output, 'route-information', 'route-table')) {
    const vrf = findTableVrf(getText(table, 'table-name'))
    for (const entry of vrf ? listElements(table, 'rt', 'rt-entry') : []) {
      if (!/^(Direct|Local)$/.test(getText(entry, 'protocol-name') ?? '')) continue
      const unit = getText(entry, 'nh', 'via') ?? getText(entry, 'nh', 'nh-local-interface')
      vrfs.set(unit, vrfs.has(unit) && vrfs.get(unit) !== vrf ? undefined : vrf)
    }
  }
  return (unit) => vrfs.get(unit)
}

/** @param output that of any form of the command `instances` */
export const createVrfLookup = memoizeLast((output: unknown): VrfLookup => {
  if (hasElement(output, 'route-information')) return inferFromRoutes(output)
  // A configuration without instances is an empty response.
  const isEmpty = output !== undefined && toEntries(output).length === 0
  if (!isEmpty && !hasElement(output, 'instance-information') && !hasElement(output, 'configuration'))
    return () => undefined
  const vrfs = new Map(listMembers(output).map(([unit, vrf]) => [unit, vrf]))
  return (unit) => vrfs.get(unit) ?? DEFAULT_VRF
})
