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
const lasting = new Set(['bond', 'eth', 'swp'])
/** Kinds of virtual interfaces that are built like hardware: teams, and the ports of a switch chip. */
const builtIn = new Set(['bond', 'dsa', 'hsr', 'team'])
/** Types that come and go by configuration, and carry what others need while they are there. */
const configured = new Set([
  ...['bridge', 'vlan', 'vrf', 'vxlan', 'macvlan', 'wireguard', 'geneve', 'gre', 'gretap', 'ip6gre'],
  ...['ip6gretap', 'ipip', 'ip6tnl', 'sit', 'vti', 'vti6', 'xfrm'],
])
const port = /^(swp|eth|em|lan|wan)\d|^en[opsxv][\da-fs]|^Ethernet\d/
/**
 * The names under which guests are plugged in whose interfaces the kernel does not call virtual (Xen,
 * VirtualBox, VMware), or of which an older agent does not tell the kind.
 */
const plumbing =
  /^(azv|cali|eni[\da-f]{8}|fwln|fwpr|genev_sys|gke|lxc|macvtap|qg-|qr-|qv[bo]|tap|vboxnet|veth|vif\d|vmnet|vnet)/

/** Whether ports are called so: where a whole node is a container, they are virtual, too. */
export const isPhysicalPortName = (name: string) => port.test(name)

/** Whether it is the interface of a guest (a container, a virtual machine) and goes when that goes. */
function isOfGuest(row: Row | undefined, name: string): boolean {
  const kind = fieldText(row, 'kind')
  return plumbing.test(name) || (kind !== undefined && !builtIn.has(kind) && !isPhysicalPortName(name))
}

/**
 * Links that stop or begin to carry traffic. What was configured to be so is told, but is no trouble. An
 * interface that is new says nothing: the first reading of a host is all new ones.
 */
export function toLinkEvent(change: TableChange): EventDraft | undefined {
  const name = fieldText(change.after ?? change.before, 'interface')
  const was = fieldText(change.before, 'state')
  if (name === undefined || was === undefined) return undefined
  const tell = createEventBuilder('Link', `LINK: ${truncatePrintable(change.hostname)} ${name}`, name)
  if (!change.after) return removed(change, name, was, tell)

  const shut = fieldChange(change, 'adminState')?.to === 'down'
  const state = fieldChange(change, 'state')
  if (shut && was !== 'up') return tell('INFO', 'was shut down by configuration; it was down already', true)
  if (state?.to === 'up') return tell('INFO', `state changed from ${state.from} to up`, true)
  // Between down, dormant and testing nothing changes for the traffic.
  if (state?.from !== 'up') return state ? undefined : lacpHappening(change, tell)
  const what = `state changed from up to ${state.to}`
  if (fieldText(change.after, 'adminState') === 'down') return tell('INFO', `${what}: administratively down`)
  // The end of a guest takes the carrier a moment before it takes the interface.
  const isConfigured = configured.has(fieldText(change.after, 'type') ?? '') && !plumbing.test(name)
  return isOfGuest(change.after, name) && !isConfigured
    ? tell('INFO', `${what}: its container or VM stopped`)
    : tell('ERROR', `${what} (admin up)`)
}

/**
 * A member of a bond that loses its partner or has it back while its link is up. With the link, it is the
 * link that is told.
 */
function lacpHappening(change: TableChange, tell: EventBuilder): EventDraft | undefined {
  const lacp = fieldChange(change, 'lacp')
  const master = fieldText(change.after, 'master')
  if (!lacp || master === undefined || fieldText(change.after, 'state') !== 'up') return undefined
  if (lacp.to === 'up') return tell('INFO', `LACP of ${master} is up again`, true)
  if (lacp.from !== 'up') return undefined
  return tell('ERROR', `LACP of ${master} went down, though the link is up: ${lacp.to}`)
}

function removed({ before }: TableChange, name: string, was: string, tell: EventBuilder): EventDraft {
  // An interface that is gone is not down any more; one that was up and should have stayed is worth a look.
  if (was !== 'up') return tell('INFO', `is gone; it was ${was}`, true)
  const missed = lasting.has(fieldText(before, 'type') ?? '') && !isOfGuest(before, name)
  return tell(missed ? 'WARNING' : 'INFO', 'is gone; it was up')
}
