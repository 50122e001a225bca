import {
  bindNodeMatcher,
  isLabelSelector,
  type LabeledNode,
  splitSelectorTerms,
} from '../../base/text/net/node-selector.ts'
import { compileGlob, isGlobPattern } from '../../base/text/parse/glob.ts'
import { findThresholdEvent } from './events.ts'
import type { Measurement } from './measurements.ts'
import type { ThresholdRule } from './schema.ts'

type Scope = Pick<ThresholdRule, 'hostname' | 'object' | 'eventId'>

export interface ScopeMatcher {
  /** @param hostname as stored, in lowercase */
  matchesHost(hostname: string): boolean
  matchesObject(object: Pick<Measurement, 'name' | 'alias'>): boolean
}

/** @param nodes those that a label selector can select */
export function compileScope(
  { hostname, object, eventId }: Scope,
  nodes: readonly LabeledNode[] = [],
): ScopeMatcher {
  // smond capitalizes the names of sensors, and NetQ's scopes do not. Interface names are case-sensitive.
  const isSensor = findThresholdEvent(eventId)?.object === 'sensor'
  const fold = (name: string) => (isSensor ? name.toLowerCase() : name)
  const matches = compileGlob(fold(object))
  return {
    matchesHost: bindNodeMatcher(hostname, nodes),
    matchesObject: ({ name, alias }) => alias === object || name === object || matches(fold(name)),
  }
}

/** Both exceed the length of any pattern. */
const EXACT_NAME_RANK = 1000
const SELECTOR_RANK = 500

const rankHostPattern = (pattern: string) =>
  isLabelSelector(pattern) ? SELECTOR_RANK + splitSelectorTerms(pattern).length : rankPattern(pattern)

const rankPattern = (pattern: string) =>
  isGlobPattern(pattern) ? pattern.replace(/\[.+?\]/g, '?').replaceAll('*', '').length : EXACT_NAME_RANK

/**
 * Returns a number that is higher for a more specific rule: a name beats a label selector, which beats a
 * pattern. More terms or a longer pattern win next, and the host counts before the object. Any rule of an
 * operator beats a default rule.
 */
export function rankSpecificity(rule: ThresholdRule): number {
  if (rule.isDefault) return -1
  return rankHostPattern(rule.hostname) * (EXACT_NAME_RANK + 1) + rankPattern(rule.object)
}
