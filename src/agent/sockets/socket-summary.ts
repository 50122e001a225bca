import { TCP_STATES, type TcpSocket, visitTcpSockets } from '../../base/platform/native/tcp-sockets.ts'
import {
  formatIp,
  isLinkLocal,
  isPrivate,
  isRoutable,
  parseAddressBytes,
  parsePrefix,
} from '../../base/text/net/ip.ts'
import type { Row } from '../../tables/core/table.ts'
import { MAX_SOCKET_ROWS, MIN_EPHEMERAL_PORT } from '../../tables/host/socket.ts'

export const SOCKET_SAMPLE_INTERVAL_MS = 15_000
/** One short connection stays in TIME-WAIT for up to five samples. */
const MIN_SIGHTINGS = 6
/** A row outlives its last use by as many samples as it was seen in, up to an hour. */
const MAX_IDLE_SAMPLES = 240
/** A restart of a service may coincide with one sample. */
const MAX_CLOSED_SAMPLES = 1
/** For each kind, including what is not yet in steady use. */
const MAX_TRACKED = 8 * MAX_SOCKET_ROWS
const MAX_PRIVILEGED_PORT = 1023
const NFS_PORT = 2049
/** BGP, MSDP, LDP and MLAG sessions have checks of their own, and end with their link. */
const SESSION_PORTS: readonly number[] = [179, 639, 646, 5342]

/** The bytes of `::`. */
const ANY_IPV6_ADDRESS = '\0'.repeat(16)

type Kind = 'listen' | 'connect' | 'outside'

interface Sighting {
  /** Undefined for what is never reported. */
  readonly row: Row | undefined
  count: number
  lastSample: number
  /** Its only local port so far, while it may be the accepted socket of a listener that has closed. */
  doubtfulPort: number | undefined
}

const toText = (bytes: string): string => formatIp(parseAddressBytes(bytes))

/** The same /16 or, in IPv6, the same /32 is the same organization. It runs for every accepted socket. */
function isOutside(remote: string, local: string): boolean {
  const first = remote.charCodeAt(0)
  const second = remote.charCodeAt(1)
  if (remote.length === 16) return first >> 5 === 1 && !remote.startsWith(local.slice(0, 4))
  if (first === 10 || first === 127 || remote.startsWith(local.slice(0, 2))) return false
  return !isPrivate(`${first}.${second}.`) && !(first === 169 && second === 254)
}

/** For a socket on whose local port nothing listens. NFS is the one common client on a privileged port. */
const isClient = ({ localPort, remotePort }: TcpSocket) =>
  localPort <= MAX_PRIVILEGED_PORT ? remotePort === NFS_PORT : localPort >= MIN_EPHEMERAL_PORT

const isRouted = (ip: string) => isRoutable(parsePrefix(ip)!) && !isLinkLocal(ip)

/** Reduces samples of the TCP sockets to rows that change only when the host's use of the network does. */
export class SocketSummary {
  private readonly visitSockets: typeof visitTcpSockets
  private readonly seen: Readonly<Record<Kind, Map<string, Sighting>>> = {
    listen: new Map(),
    connect: new Map(),
    outside: new Map(),
  }
  /** The ports that have had a listener, and have had connections in each sample since. */
  private acceptingPorts: ReadonlySet<number> = new Set()
  private sampleCount = 0
  private truncatedAt = -Infinity

  constructor(visitSockets = visitTcpSockets) {
    this.visitSockets = visitSockets
  }

  /** @param servers the telemetry servers, whose connections are left out */
  async sample(servers: readonly string[]): Promise<Row[]> {
    this.sampleCount++
    const ports = new Set<unknown>(this.seen.listen.values().map(({ row }) => row?.port)).union(
      this.acceptingPorts,
    )
    const acceptingPorts = new Set<number>()
    await this.visitSockets(TCP_STATES.listening, (socket) => {
      ports.add(socket.localPort)
      this.note(
        'listen',
        socket.readAddress('local'),
        socket.isIpv6Only() ? ANY_IPV6_ADDRESS : '',
        socket.localPort,
      )
    })
    await this.visitSockets(TCP_STATES.connected, (socket) => {
      const { localPort, remotePort } = socket
      const local = socket.readAddress('local')
      const remote = socket.readAddress('remote')
      if (ports.has(localPort)) {
        acceptingPorts.add(localPort)
        if (isOutside(remote, local)) this.note('outside', local, '', localPort)
      } else if (local !== remote)
        this.note('connect', local, remote, remotePort, isClient(socket) ? undefined : localPort)
    })
    this.acceptingPorts = acceptingPorts
    const rows = (['listen', 'connect', 'outside'] as const).flatMap((kind) => this.listRows(kind))
    const kind = this.sampleCount - this.truncatedAt <= MAX_IDLE_SAMPLES ? 'truncated' : 'complete'
    return [
      { kind, address: null, peer: null, port: null },
      ...rows.filter((row) => !servers.includes(`${row.peer}`)),
    ]
  }

  private note(kind: Kind, local: string, remote: string, port: number, doubtfulPort?: number): void {
    const seen = this.seen[kind]
    const key = `${port} ${local}${remote}`
    const known = seen.get(key)
    if (known) {
      known.count += Number(known.lastSample < this.sampleCount)
      known.lastSample = this.sampleCount
      if (known.doubtfulPort !== doubtfulPort) known.doubtfulPort = undefined
    } else if (seen.size >= MAX_TRACKED) this.truncatedAt = this.sampleCount
    else {
      const address = toText(local)
      const peer = remote ? toText(remote) : null
      const isWanted =
        kind === 'listen'
          ? isRouted(address) || !/[^\0]/.test(local)
          : isRouted(peer ?? address) && !SESSION_PORTS.includes(port)
      seen.set(key, {
        row: isWanted ? { kind, address, peer, port } : undefined,
        count: 1,
        doubtfulPort,
        lastSample: this.sampleCount,
      })
    }
  }

  /** At the limit, the oldest rows stay. */
  private listRows(kind: Kind): Row[] {
    const seen = this.seen[kind]
    const rows = [] as Row[]
    const isFull = seen.size >= MAX_TRACKED
    for (const [key, { row, count, lastSample, doubtfulPort }] of seen) {
      const idle = this.sampleCount - lastSample
      const isCurrent =
        kind === 'listen' ? idle <= MAX_CLOSED_SAMPLES : count >= MIN_SIGHTINGS && idle <= count
      if (idle > MAX_IDLE_SAMPLES || (isFull && idle > 0 && !isCurrent)) seen.delete(key)
      else if (row && isCurrent && doubtfulPort === undefined) rows.push(row)
    }
    if (rows.length > MAX_SOCKET_ROWS) this.truncatedAt = this.sampleCount
    return rows.slice(0, MAX_SOCKET_ROWS)
  }
}
