import type { Wiring } from '../../protocol/alerts/diagnosis.ts'
import { IDLE_PORT, type PacketReading, READINGS_PER_SAMPLE } from '../../protocol/stats/packet-counts.ts'
import type { CableBalance } from '../../tables/link/cable-balance.ts'
import { CableComparator, type EndReading } from './cable-comparator.ts'
import type { DirectionEstimator, Verdict } from './direction-estimator.ts'

type Link = Wiring['links'][number]

/** The other end of a cable may report a whole sample later. */
const HELD_READINGS = 2 * READINGS_PER_SAMPLE
/** A verdict outlasts a restart of an agent or a failover: 90 s. Steps pause while the store is away. */
const MAX_STEPS_WITHOUT_READING = 18
/** What was learned about a cable outlasts its replacement: an hour. */
const MAX_STEPS_REMEMBERED = 720

/** Bounds the memory that an agent can take by inventing names. */
const MAX_SAMPLED_PORTS = 4096

interface HostReadings {
  readings: readonly PacketReading[]
  /** A port that a reading lacks is idle only if the agent samples it at all. */
  readonly sampledPorts: Set<string>
}

interface Cable {
  readonly comparator: CableComparator
  /** The step in which its ends were last compared. */
  comparedAt: number
  /** From the first end of the link, and from the second. */
  readonly balances: [CableBalance | undefined, CableBalance | undefined]
}

/** Pairs the readings of the two ends of each cable, and holds the verdicts. It does no I/O. */
export class BalanceTracker {
  private readonly cables = new Map<string, Cable>()
  private hosts = new Map<string, HostReadings>()
  private wiring: Wiring | undefined
  private links: readonly (readonly [key: string, link: Link])[] = []
  private stepCount = 0

  /** @param stored the verdicts of the server that compared before */
  constructor(stored: readonly CableBalance[]) {
    for (const balance of stored) {
      const { sender, receiver } = balance
      const link = orderEnds([sender.hostname, sender.port, receiver.hostname, receiver.port])
      const { comparator, balances } = this.getCable(link.join(' '))
      const isFromA = link[0] === sender.hostname && link[1] === sender.port
      const estimator = isFromA ? comparator.fromA : comparator.fromB
      estimator.adopt(balance)
      balances[isFromA ? 0 : 1] = balance
      for (const { hostname, port } of [sender, receiver]) this.getHost(hostname).sampledPorts.add(port)
    }
  }

  /**
   * Call it once per tick. A balance stays the same object until its verdict changes.
   * @param latest the readings in the latest sample of each host
   */
  step(wiring: Wiring, latest: ReadonlyMap<string, readonly PacketReading[]>, now: number): CableBalance[] {
    this.stepCount++
    if (wiring !== this.wiring) this.links = listCables(wiring).map((link) => [link.join(' '), link])
    this.wiring = wiring
    this.hosts = new Map(
      [...latest].map(([hostname, readings]) => [hostname, this.merge(hostname, readings)]),
    )
    for (const [key, link] of this.links) this.compare(key, link, now)
    const balances: CableBalance[] = []
    for (const [key, cable] of this.cables) {
      const age = this.stepCount - cable.comparedAt
      if (age > MAX_STEPS_REMEMBERED) this.cables.delete(key)
      if (age > MAX_STEPS_WITHOUT_READING) withdraw(cable)
      for (const balance of cable.balances) if (balance) balances.push(balance)
    }
    return balances
  }

  private merge(hostname: string, readings: readonly PacketReading[]): HostReadings {
    const host = this.getHost(hostname)
    if (readings.length === 0 || readings.at(-1) === host.readings.at(-1)) return host
    const earlier = host.readings.filter(({ tick }) => tick < readings[0]!.tick)
    host.readings = [...earlier, ...readings].slice(-HELD_READINGS)
    if (host.sampledPorts.size > MAX_SAMPLED_PORTS) host.sampledPorts.clear()
    for (const { ports } of readings) for (const name in ports) host.sampledPorts.add(name)
    return host
  }

  private compare(key: string, link: Link, now: number): void {
    const [hostA, portA, hostB, portB] = link
    const a = this.hosts.get(hostA)
    const b = this.hosts.get(hostB)
    if (!a?.sampledPorts.has(portA) || !b?.sampledPorts.has(portB)) return
    const cable = this.getCable(key)
    const { comparator, balances } = cable
    // The master's clock was set back.
    if (comparator.lastTick > (a.readings.at(-1)?.tick ?? Infinity)) comparator.lastTick = 0
    for (const reading of a.readings) {
      const other = reading.tick > comparator.lastTick && b.readings.find(({ tick }) => tick === reading.tick)
      if (!other) continue
      comparator.compare(reading.tick, selectPort(reading, portA), selectPort(other, portB))
      cable.comparedAt = this.stepCount
      balances[0] = updateBalance(balances[0], comparator.fromA, link, now)
      balances[1] = updateBalance(balances[1], comparator.fromB, [hostB, portB, hostA, portA], now)
    }
  }

  private getHost(hostname: string): HostReadings {
    if (!this.hosts.has(hostname)) this.hosts.set(hostname, { readings: [], sampledPorts: new Set() })
    return this.hosts.get(hostname)!
  }

  private getCable(key: string): Cable {
    if (!this.cables.has(key)) {
      const comparator = new CableComparator()
      this.cables.set(key, { comparator, comparedAt: this.stepCount, balances: [undefined, undefined] })
    }
    return this.cables.get(key)!
  }
}

/** Leaves out the ports that have several neighbors, and so are on a shared segment. */
function listCables({ links }: Wiring): Link[] {
  const toEnds = ([hostA, portA, hostB, portB]: Link) => [`${hostA} ${portA}`, `${hostB} ${portB}`]
  const byEnd = Map.groupBy(links.flatMap(toEnds), (end) => end)
  return links.filter((link) => toEnds(link).every((end) => byEnd.get(end)!.length === 1)).map(orderEnds)
}

function orderEnds(link: Link): Link {
  const [hostA, portA, hostB, portB] = link
  return hostA <= hostB ? link : [hostB, portB, hostA, portA]
}

function selectPort({ ports, errorMs }: PacketReading, name: string): EndReading {
  return { counts: Object.hasOwn(ports, name) ? ports[name]! : IDLE_PORT, errorMs }
}

function withdraw({ comparator, balances }: Cable): void {
  comparator.fromA.reset()
  comparator.fromB.reset()
  balances.fill(undefined)
}

function updateBalance(
  previous: CableBalance | undefined,
  { verdict }: DirectionEstimator,
  [senderHostname, senderPort, hostname, port]: Link,
  now: number,
): CableBalance {
  if (previous && isSameVerdict(previous, verdict)) return previous
  const since = previous?.state === verdict.state ? previous.since : now
  return {
    ...verdict,
    sender: { hostname: senderHostname, port: senderPort },
    receiver: { hostname, port },
    since,
  }
}

const isSameVerdict = (a: Verdict, b: Verdict): boolean =>
  a.state === b.state && a.lossPercent === b.lossPercent && a.reason === b.reason
