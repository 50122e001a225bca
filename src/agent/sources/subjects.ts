/** Asks the kernel, without any program, whether a source has anything to read. */

import { closeSync, existsSync } from 'node:fs'
import { listDirectory } from '../../base/platform/files.ts'
import { loadSocketCalls } from '../../base/platform/native/ffi.ts'
import { AF_NETLINK, NETLINK_NETFILTER, NETLINK_ROUTE, SOCK_RAW } from '../../base/platform/native/netlink.ts'
import { NETLINK_SOCK_DIAG } from '../../base/platform/native/tcp-sockets.ts'
import type { DaemonSubject, ProgramSubject } from '../../tables/core/source-definitions.ts'
import {
  countConfiguredQdiscs,
  countIpsets,
  countNftablesTables,
  createSystemError,
  isTcpPortInUse,
  requestLinks,
} from './netlink-requests.ts'
import type { NodeAccess } from './node-access.ts'
import { readProcFiles, readShortFile } from './sysctl.ts'

/** Sends a request on a new netlink socket of this protocol. */
type NetlinkRequester = <T>(protocol: number, request: (fd: number) => T) => T
type SubjectTest = (ask: NetlinkRequester) => boolean

const BGP_PORT = 179
const IP_PROTOCOLS = { ospf: 89, vrrp: 112 }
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

/** The kernel lists the protocol of a raw socket as its local port. */
const hasRawSocket = (protocol: number): boolean =>
  readProcFiles(['/proc/net/raw', '/proc/net/raw6'])
    .matchAll(/^ *\d+: \w+:(\w{4}) /gm)
    .some(([, port]) => Number(`0x${port}`) === protocol)

/** The agent image monitors its host. In the server image, the node is the container itself. */
const isAgentImage = (): boolean => process.env.NETQ_CONTAINER_ROLE === 'agent'

const hasNftables: SubjectTest = (ask) => hasNetfilterObjects(ask, countNftablesTables)

const TEST_BY_SUBJECT: Readonly<Record<ProgramSubject | DaemonSubject, SubjectTest>> = {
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
  bgp: (ask) => ask(NETLINK_SOCK_DIAG, (fd) => isTcpPortInUse(fd, BGP_PORT)),
  ospf: () => hasRawSocket(IP_PROTOCOLS.ospf),
  vrrp: () => hasRawSocket(IP_PROTOCOLS.vrrp),
  host: isAgentImage,
  'host-sockets': () => isAgentImage() && !existsSync('/host/run'),
}

/** Returns false only if the node certainly has no such thing. A refused request shows nothing. */
export async function mayHaveSubject(
  subject: ProgramSubject | DaemonSubject,
  node: NodeAccess,
): Promise<boolean> {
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
