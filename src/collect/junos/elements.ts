/** Accessors for XML in the form of JSON, where each element is a list and its text is `data`. */

import { DEFAULT_VRF } from '../readings.ts'
import { requireValue, toInteger, toList, toObject, toText } from '../vendors/values.ts'

/** Returns all elements at the end of a path. */
export function listElements(parent: unknown, key: string, ...rest: string[]): readonly unknown[] {
  const elements = toList(toObject(parent)[key])
  const [next, ...more] = rest
  return next === undefined ? elements : elements.flatMap((one) => listElements(one, next, ...more))
}

export const findElement = (parent: unknown, key: string, ...rest: string[]): unknown =>
  listElements(parent, key, ...rest)[0]

export const hasElement = (parent: unknown, key: string, ...rest: string[]): boolean =>
  listElements(parent, key, ...rest).length > 0

const ENTITIES: Readonly<Record<string, string>> = { lt: '<', gt: '>', amp: '&', quot: '"', apos: "'" }

export function getText(parent: unknown, key: string, ...rest: string[]): string | undefined {
  const text = toText(toObject(findElement(parent, key, ...rest)).data)
  return text?.includes('&') ? text.replace(/&(lt|gt|amp|quot|apos);/g, (_, name) => ENTITIES[name]!) : text
}

export const getInteger = (parent: unknown, key: string, ...rest: string[]): number | undefined =>
  toInteger(getText(parent, key, ...rest))

export const requireText = (parent: unknown, key: string): string =>
  requireValue(getText(parent, key), `"${key}"`)

/** Returns the top elements with one of the names. A virtual chassis has one for each member. */
export function listRoots(output: unknown, ...names: string[]): readonly unknown[] {
  const members = listElements(output, 'multi-routing-engine-results', 'multi-routing-engine-item')
  return [output, ...members].flatMap((one) => names.flatMap((name) => listElements(one, name)))
}

/** Lists a table's entries. It throws without `root`, so that an unknown form is not taken as empty. */
export function requireEntries(output: unknown, root: string, key: string, ...rest: string[]): unknown[] {
  const roots = listRoots(output, root)
  if (roots.length === 0) throw new Error(`no "${root}"`)
  return roots.flatMap((one) => listElements(one, key, ...rest))
}

/** True for the response of a protocol that is not configured. */
export const isNotRunning = (output: unknown): boolean =>
  /^(BGP|OSPF instance) is not running/.test(getText(output, 'output') ?? '')

export const toVrf = (instance: string | undefined): string | undefined =>
  instance === 'master' ? DEFAULT_VRF : instance

/** Such an address only resolves the next hops of IPv6 over MPLS. */
export const isIpv4Mapped = (address: string): boolean => address.startsWith('::ffff:')

/** Removes the unit from a name. */
export const toPortName = (name: string): string => name.replace(/\.\d+$/, '')
