import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { quoteForShell } from '../../../src/base/platform/install-location.ts'
import { serverAddress } from '../evpn.ts'
import type { FabricNetwork } from '../network.ts'
import type { Node } from '../topology.ts'
import { type Direction, listDirections, type Wire } from './wire.ts'

const PID_FILE = '/run/load.pid'
const SLOW_CONNECTIONS_PER_PEER = 2
const MEASUREMENT_MS = 1000
const MIN_BUSY_PACKETS_PER_S = 200
/** With offloads, a burst of four segments is one packet. */
const MIN_BUSY_OFFLOADED_PACKETS_PER_S = 50

/** TCP connections between all servers of a fabric. They end with their nodes. */
export class TcpLoad {
  private readonly fabric: FabricNetwork
  private readonly wire: Wire
  private readonly servers: readonly Node[]
  private readonly minPacketsPerS: number

  constructor(fabric: FabricNetwork, wire: Wire, hasOffloads: boolean) {
    this.fabric = fabric
    this.wire = wire
    this.servers = fabric.topology.nodes.filter(({ role }) => role === 'server')
    this.minPacketsPerS = hasOffloads ? MIN_BUSY_OFFLOADED_PACKETS_PER_S : MIN_BUSY_PACKETS_PER_S
  }

  /** @param checkout the directory that contains `dist` */
  async start(checkout: string, hasSlowReceivers: boolean): Promise<void> {
    const program = [process.execPath, join(checkout, 'dist/fabric-load.js')].map(quoteForShell).join(' ')
    const slowCount = hasSlowReceivers ? SLOW_CONNECTIONS_PER_PEER : 0
    for (const server of this.servers) {
      const peers = this.servers.filter((peer) => peer !== server).map(serverAddress)
      // A veth passes the socket's hash on to ECMP, so a rehash would let a connection leave a bad link.
      await this.fabric.getNode(server.name).script(`echo 0 >/proc/sys/net/core/txrehash
        ${program} ${slowCount} ${peers.join(' ')} </dev/null >/var/log/load.log 2>&1 &
        echo $! >${PID_FILE}`)
    }
  }

  /** Replaces all connections, which ends their backoff and spreads them over the paths again. */
  async reconnect(): Promise<void> {
    await Promise.all(
      this.servers.map(({ name }) => this.fabric.getNode(name).script(`kill -HUP $(cat ${PID_FILE})`)),
    )
  }

  /** Lists the cables that are busy in both directions, by the wire's counters. */
  async measureBusyCables(): Promise<number[]> {
    const startedAt = performance.now()
    const before = this.wire.readCounters()
    await delay(MEASUREMENT_MS)
    const after = this.wire.readCounters()
    const minPackets = (this.minPacketsPerS * (performance.now() - startedAt)) / 1000
    const isBusy = (direction: Direction) => after(direction) - before(direction) >= minPackets
    return [...this.fabric.topology.cables.keys()].filter((cable) => listDirections(cable).every(isBusy))
  }
}
