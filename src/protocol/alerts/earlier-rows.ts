/*
 * Releases up to 0.5.0 stored these parts of an alert only within its texts. The patterns describe what those
 * releases wrote, and are never applied to a row of a later one.
 */

import type { StoredAlert, StoredCondition } from './alert.ts'
import type { BgpSessionName } from './condition.ts'

const SESSION_MESSAGE_PATTERN = /^\S+ (\S+)(?: \(VRF (\S+)\))?: BGP session/

/** Returns true if the fault of an alert is a session on the port of a condition. */
export function isSessionPort(alert: StoredAlert, { hostname, interface: name }: StoredCondition): boolean {
  const port = alert.headline?.sessionPort
  if (port === undefined) return alert.summary.startsWith(`${hostname} ${name}: `)
  return port?.hostname === hostname && port.interface === name
}

/** Returns the session that a condition of `check bgp` is about. */
export function findBgpSession({ name, session, message }: StoredCondition): BgpSessionName | undefined {
  if (session || name !== 'bgp') return session
  const [, neighbor, vrf = 'default'] = SESSION_MESSAGE_PATTERN.exec(message) ?? []
  return neighbor === undefined ? undefined : { vrf, neighbor }
}
