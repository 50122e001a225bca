import { truncatePrintable } from '../../text/format/table.ts'
import { createEventBuilder, type EventBuilder, fieldChange, fieldText } from '../core/event-builder.ts'
import type { EventDraft, Row, TableChange } from '../core/table.ts'

/** Interface types whose disappearance is unexpected. Other types come and go with their users. */
const PERMANENT_TYPES = new Set(['bond', 'eth', 'swp'])
/** Virtual link kinds that behave like hardware: link aggregates and switch chip ports. */
const HARDWARE_LIKE_KINDS = new Set(['bond', 'dsa', 'hsr', 'team'])
/** Interface types that are created by configuration and are expected to stay up while they exist. */
const CONFIGURED_TYPES = new Set([
  ...['bridge', 'vlan', 'vrf', 'vxlan', 'macvlan', 'wireguard', 'geneve', 'gre', 'gretap', 'ip6gre'],
  ...['ip6gretap', 'ipip', 'ip6tnl', 'sit', 'vti', 'vti6', 'xfrm'],
])
const PHYSICAL_PORT_NAME = /^(swp|eth|em|lan|wan)\d|^en[opsxv][\da-fs]|^Ethernet\d/
/**
 * Matches guest interfaces by name, for those without a link kind (Xen, VirtualBox, VMware) and for older
 * agents, which do not report the kind.
 */
const GUEST_INTERFACE_NAME =
  /^(azv|cali|eni[\da-f]{8}|fwln|fwpr|genev_sys|gke|lxc|macvtap|qg-|qr-|qv[bo]|tap|vboxnet|veth|vif\d|vmnet|vnet)/

/** Matches the usual port names. On a node that is itself a container, ports are virtual interfaces. */
export const isPhysicalPortName = (name: string) => PHYSICAL_PORT_NAME.test(name)

/** Returns true for an interface that belongs to a container or VM and disappears with it. */
function isGuestInterface(row: Row | undefined, name: string): boolean {
  const kind = fieldText(row, 'kind')
  return (
    GUEST_INTERFACE_NAME.test(name) ||
    (kind !== undefined && !HARDWARE_LIKE_KINDS.has(kind) && !isPhysicalPortName(name))
  )
}

/**
 * Reports links that go down, come up or disappear. Administrative changes are INFO. New interfaces are not
 * reported, because every interface is new in a host's first poll.
 */
export function toLinkEvent(change: TableChange): EventDraft | undefined {
  const name = fieldText(change.after ?? change.before, 'interface')
  const previous = fieldText(change.before, 'state')
  if (name === undefined || previous === undefined) return undefined
  const event = createEventBuilder('Link', `LINK: ${truncatePrintable(change.hostname)} ${name}`, name)
  if (!change.after) return toRemovalEvent(change, name, previous, event)

  const isShutDown = fieldChange(change, 'adminState')?.to === 'down'
  const state = fieldChange(change, 'state')
  if (isShutDown && previous !== 'up')
    return event('INFO', 'was shut down by configuration; it was down already', true)
  if (state?.to === 'up') return event('INFO', `state changed from ${state.from} to up`, true)
  // Transitions between down, dormant and testing do not affect traffic.
  if (state?.from !== 'up') return state ? undefined : toLacpEvent(change, event)
  const text = `state changed from up to ${state.to}`
  if (fieldText(change.after, 'adminState') === 'down') return event('INFO', `${text}: administratively down`)
  // A stopping guest drops the carrier just before its interface is removed.
  const isConfigured =
    CONFIGURED_TYPES.has(fieldText(change.after, 'type') ?? '') && !GUEST_INTERFACE_NAME.test(name)
  return isGuestInterface(change.after, name) && !isConfigured
    ? event('INFO', `${text}: its container or VM stopped`)
    : event('ERROR', `${text} (admin up)`)
}

/**
 * Reports LACP changes on a bond member whose link stays up. If the link changes too, only the link is
 * reported.
 */
function toLacpEvent(change: TableChange, event: EventBuilder): EventDraft | undefined {
  const lacp = fieldChange(change, 'lacp')
  const master = fieldText(change.after, 'master')
  if (!lacp || master === undefined || fieldText(change.after, 'state') !== 'up') return undefined
  if (lacp.to === 'up') return event('INFO', `LACP of ${master} is up again`, true)
  if (lacp.from !== 'up') return undefined
  return event('ERROR', `LACP of ${master} went down, though the link is up: ${lacp.to}`)
}

function toRemovalEvent(
  { before }: TableChange,
  name: string,
  previous: string,
  event: EventBuilder,
): EventDraft {
  // Removing a down interface resolves its alert. Removing a permanent interface that was up is a warning.
  if (previous !== 'up') return event('INFO', `is gone; it was ${previous}`, true)
  const isUnexpected = PERMANENT_TYPES.has(fieldText(before, 'type') ?? '') && !isGuestInterface(before, name)
  return event(isUnexpected ? 'WARNING' : 'INFO', 'is gone; it was up')
}
