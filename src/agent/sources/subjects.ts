/** Asks the kernel, without any program, whether a source has anything to read. */

import { closeSync, existsSync } from 'node:fs'
import { listDirectory } from '../../base/platform/files.ts'
import { loadSocketCalls } from '../../base/platform/native/ffi.ts'
import { AF_NETLINK, NETLINK_NETFILTER, NETLINK_ROUTE, SOCK_RAW } from '../../base/platform/native/netlink.ts'
import type { SourceSubject } from '../../tables/core/source-definitions.ts'
import {
  countConfiguredQdiscs,
  countIpsets,
  countNftablesTables,
  createSystemError,
  requestLinks,
} from './netlink-requests.ts'
import type { NodeAccess } from './node-access.ts'
import { readShortFile } from './sysctl.ts'

/** Sends a request on a new netlink socket of this protocol. */
type NetlinkRequester = <T>(protocol: number, request: (fd: number) => T) => T
type SubjectTest = (ask: NetlinkRequester) => boolean

/** How a kernel without a netfilter subsystem refuses the socket or the request. */
const NO_SUBSYSTEM_ERRORS: readonly unknown[] = ['EPROTONOSUPPORT', 'EINVAL', 'ENOTSUP']

function hasNetfilterObjects(ask: NetlinkRequester, count: (fd: number) => number): boolean {
  try {
    return ask(NETLINK_NETFILTER, count) > 0
  } catch (error) {
    if (NO_SUBSYSTEM_ERRORS.includes((error as NodeJS.ErrnoException).code)) return false
    throw error
  }
}

const hasLinkKind = (ask: NetlinkRequester, kind: string): boolean =>
  ask(NETLINK_ROUTE, requestLinks).some((link) => link.kind === kind)

/** Only root may read the names. */
function hasLegacyTables(path: string): boolean {
  const names = readShortFile(path)
  return names === undefined ? existsSync(path) : names !== ''
}

const hasNftables: SubjectTest = (ask) => hasNetfilterObjects(ask, countNftablesTables)

const TEST_BY_SUBJECT: Readonly<Record<SourceSubject, SubjectTest>> = {
  nftables: hasNftables,
  'iptables-nft': hasNftables,
  'iptables-legacy': () => ['ip', 'ip6'].some((ip) => hasLegacyTables(`/proc/net/${ip}_tables_names`)),
  // The kernel does not say whether the module's table has rules.
  'ebtables-legacy': (ask) => existsSync('/sys/module/ebtable_filter') && hasLinkKind(ask, 'bridge'),
  // The request would load the module.
  ipset: (ask) => existsSync('/sys/module/ip_set') && hasNetfilterObjects(ask, countIpsets),
  qdisc: (ask) => ask(NETLINK_ROUTE, countConfiguredQdiscs) > 0,
  wireguard: (ask) => hasLinkKind(ask, 'wireguard'),
  team: (ask) => hasLinkKind(ask, 'team'),
  vxlan: (ask) => hasLinkKind(ask, 'vxlan'),
  port: (ask) =>
    ask(NETLINK_ROUTE, requestLinks).some(
      ({ name, kind }) =>
        existsSync(`/sys/class/net/${name}/device`) || (name.startsWith('swp') && kind !== 'veth'),
    ),
  mstpd: () =>
    listDirectory('/sys/class/net').some(
      (name) => readShortFile(`/sys/class/net/${name}/bridge/stp_state`) === '2',
    ),
  lldpd: () => existsSync('/run/lldpd.socket'),
  containerd: () => existsSync('/run/containerd/containerd.sock'),
}

/** Returns false only if the node certainly has no such thing. A refused request shows nothing. */
export async function mayHaveSubject(subject: SourceSubject, node: NodeAccess): Promise<boolean> {
  try {
    const { ffi, open } = await loadSocketCalls()
    const ask: NetlinkRequester = (protocol, request) => {
      const fd = open(AF_NETLINK, SOCK_RAW, protocol)
      if (fd < 0) throw createSystemError('socket', ffi.errno())
      try {
        return request(fd)
      } finally {
        closeSync(fd)
      }
    }
    return node.enter(() => TEST_BY_SUBJECT[subject](ask))
  } catch {
    return true
  }
}
