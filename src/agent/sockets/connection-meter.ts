import { TCP_STATES, type TcpInfo, visitTcpSockets } from '../../base/platform/native/tcp-sockets.ts'
import { formatIp, type IpPrefix, parseAddressBytes } from '../../base/text/net/ip.ts'
import { createTrafficSample, type TrafficSample } from './loss-tracker.ts'

const MAX_CONNECTIONS = 100_000
/** They take at least 3 s. A full link that dropped 17% caused three in a row now and then (measured). */
const MIN_STALLED_TIMEOUTS = 4
/** A round trip that takes twice its minimum, and this much longer, waits in a queue. */
const MIN_QUEUE_DELAY_US = 2000
/** The kernel's counters of segments have 32 bits. */
const subtractCounters = (now: number, before: number): number => (now - before) | 0

interface Counters {
  sent: number
  /** The highest value so far, because a later duplicate report lowers it. */
  lost: number
  retransmittedBytes: number
  lastReading: number
}

/** The traffic from a local address to a monitored one. */
export interface PairTraffic {
  readonly source: string
  readonly target: string
  readonly sample: TrafficSample
}

/** Sums up, per pair of addresses, what the TCP connections have sent and lost since the previous reading. */
export class ConnectionMeter {
  /** Of the last reading, whatever their target. */
  socketCount = 0
  private readonly visitSockets: typeof visitTcpSockets
  /** By the kernel's ID of the socket. */
  private readonly connections = new Map<number, Counters>()
  private reading = 0
  /** The filter of the previous reading, if that kept every connection that passed it. */
  private completeFor: unknown

  constructor(visitSockets = visitTcpSockets) {
    this.visitSockets = visitSockets
  }

  async read(isMonitored: (address: IpPrefix) => boolean): Promise<PairTraffic[]> {
    const pairs = new Map<string, PairTraffic | null>()
    // Otherwise an unknown connection may be old, and its counters with it.
    const areUnknownNew = this.completeFor === isMonitored
    this.completeFor = undefined
    this.reading++
    this.socketCount = 0
    await this.visitSockets(
      TCP_STATES.sending,
      (socket) => {
        this.socketCount++
        const local = socket.readAddress('local')
        const remote = socket.readAddress('remote')
        const key = local + remote
        if (!pairs.has(key)) pairs.set(key, createPair(local, remote, isMonitored))
        const pair = pairs.get(key)
        const info = pair && socket.readInfo()
        if (info && info.sentSegments > 0) this.addConnection(pair.sample, info, areUnknownNew)
      },
      { withInfo: true },
    )
    if (this.connections.size < MAX_CONNECTIONS) this.completeFor = isMonitored
    for (const [id, { lastReading }] of this.connections)
      if (lastReading !== this.reading) this.connections.delete(id)
    return [...pairs.values()].filter((pair): pair is PairTraffic => !!pair && pair.sample.connections > 0)
  }

  private addConnection(sample: TrafficSample, info: TcpInfo, areUnknownNew: boolean): void {
    const { sent, lost } = this.advanceCounters(info, areUnknownNew)
    // A receiver that has closed its window drops what it has no room for, and leaves the sender waiting.
    if (info.isWindowClosed) return
    // A FIN alone occupies one byte, and often goes to a peer that has forgotten the connection.
    const isStalled = info.timeouts >= MIN_STALLED_TIMEOUTS && info.queuedBytes > 1
    if (sent === 0 && lost === 0 && !isStalled) return
    sample.connections++
    sample.stalled += Number(isStalled)
    sample.sent += sent
    sample.lost += lost
    if (!isStalled && isFillingQueue(info)) sample.sentIntoQueue += sent
  }

  private advanceCounters(info: TcpInfo, areUnknownNew: boolean): { sent: number; lost: number } {
    // The receiver may yet report a retransmission in flight as a duplicate.
    const totalLost = info.retransmittedSegments - info.duplicateSegments - info.retransmissionsInFlight
    const known = this.connections.get(info.id)
    const counters = known ?? { sent: 0, lost: 0, retransmittedBytes: 0, lastReading: 0 }
    const sent = subtractCounters(info.sentSegments, counters.sent) >>> 0
    const lost = Math.max(0, subtractCounters(totalLost, counters.lost))
    // A repeated SYN or FIN has no bytes. A full accept queue drops SYNs.
    const hasResentData = info.retransmittedBytes > counters.retransmittedBytes
    counters.sent = info.sentSegments
    counters.lost += lost
    if (info.retransmissionsInFlight === 0) counters.retransmittedBytes = info.retransmittedBytes
    counters.lastReading = this.reading
    if (!known && this.connections.size < MAX_CONNECTIONS) this.connections.set(info.id, counters)
    return known || areUnknownNew ? { sent, lost: hasResentData ? lost : 0 } : { sent: 0, lost: 0 }
  }
}

/** Delayed acknowledgments lengthen the round trip too, but only for a sender without a backlog. */
const isFillingQueue = ({ unsentBytes, rttUs, minRttUs }: TcpInfo): boolean =>
  unsentBytes > 0 && rttUs > minRttUs + Math.max(minRttUs, MIN_QUEUE_DELAY_US)

function createPair(
  local: string,
  remote: string,
  isMonitored: (address: IpPrefix) => boolean,
): PairTraffic | null {
  const target = parseAddressBytes(remote)
  if (local === remote || !isMonitored(target)) return null
  return {
    source: formatIp(parseAddressBytes(local)),
    target: formatIp(target),
    sample: createTrafficSample(),
  }
}
