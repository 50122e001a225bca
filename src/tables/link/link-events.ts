import {
  createEventBuilder,
  type EventBuilder,
  fieldChange,
  fieldText,
  truncatePrintable,
} from '../core/event-builder.ts'
import type { EventDraft, Row, TableChange } from '../core/table.ts'

/**
 * Interfaces of which an administrator expects that they stay; the others come and go with what uses them.
 */
const PERMANENT_TYPES = new Set(['bond', 'eth', 'swp'])
/** Kinds of virtual interfaces that are built like hardware: teams, and the ports of a switch chip. */
const HARDWARE_LIKE_KINDS = new Set(['bond', 'dsa', 'hsr', 'team'])
/** Types that come and go by configuration, and carry what others need while they are there. */
const CONFIGURED_TYPES = new Set([
  ...['bridge', 'vlan', 'vrf', 'vxlan', 'macvlan', 'wireguard', 'geneve', 'gre', 'gretap', 'ip6gre'],
  ...['ip6gretap', 'ipip', 'ip6tnl', 'sit', 'vti', 'vti6', 'xfrm'],
])
const PHYSICAL_PORT_NAME = /^(swp|eth|em|lan|wan)\d|^en[opsxv][\da-fs]|^Ethernet\d/
/**
 * The names under which guests are plugged in whose interfaces the kernel does not call virtual (Xen,
 * VirtualBox, VMware), or of which an older agent does not tell the kind.
 */
const GUEST_INTERFACE_NAME =
  /^(azv|cali|eni[\da-f]{8}|fwln|fwpr|genev_sys|gke|lxc|macvtap|qg-|qr-|qv[bo]|tap|vboxnet|veth|vif\d|vmnet|vnet)/

/** Whether ports are called so: where a whole node is a container, they are virtual, too. */
export const isPhysicalPortName = (name: string) => PHYSICAL_PORT_NAME.test(name)

/** Whether it is the interface of a guest (a container, a virtual machine) and goes when that goes. */
function isGuestInterface(row: Row | undefined, name: string): boolean {
  const kind = fieldText(row, 'kind')
  return (
    GUEST_INTERFACE_NAME.test(name) ||
    (kind !== undefined && !HARDWARE_LIKE_KINDS.has(kind) && !isPhysicalPortName(name))
  )
}

/**
 * Links that stop or begin to carry traffic. What was configured to be so is told, but is no trouble. An
 * interface that is new says nothing: the first reading of a host is all new ones.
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
  // Between down, dormant and testing nothing changes for the traffic.
  if (state?.from !== 'up') return state ? undefined : toLacpEvent(change, event)
  const text = `state changed from up to ${state.to}`
  if (fieldText(change.after, 'adminState') === 'down') return event('INFO', `${text}: administratively down`)
  // The end of a guest takes the carrier a moment before it takes the interface.
  const isConfigured =
    CONFIGURED_TYPES.has(fieldText(change.after, 'type') ?? '') && !GUEST_INTERFACE_NAME.test(name)
  return isGuestInterface(change.after, name) && !isConfigured
    ? event('INFO', `${text}: its container or VM stopped`)
    : event('ERROR', `${text} (admin up)`)
}

/**
 * A member of a bond that loses its partner or has it back while its link is up. With the link, it is the
 * link that is told.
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
  // An interface that is gone is not down any more; one that was up and should have stayed is worth a look.
  if (previous !== 'up') return event('INFO', `is gone; it was ${previous}`, true)
  const isUnexpected = PERMANENT_TYPES.has(fieldText(before, 'type') ?? '') && !isGuestInterface(before, name)
  return event(isUnexpected ? 'WARNING' : 'INFO', 'is gone; it was up')
}
