import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import type { Cabling, PlannedCable } from '../network.ts'
import { LabNode } from '../node.ts'

export const FAULT_KINDS = ['loss', 'large', 'one-way', 'flap'] as const
export type FaultKind = (typeof FAULT_KINDS)[number]

/** One direction of a cable. */
export interface Direction {
  /** The index in the topology's cables. */
  readonly cable: number
  /** The index of the end that sends. */
  readonly from: 0 | 1
}

/** A flap affects both directions. */
export interface CableFault extends Direction {
  readonly kind: FaultKind
  /** The share of the packets that the kind `loss` drops. */
  readonly lossPercent: number
}

/** What a fault really did. */
export interface FaultEffect {
  /** The packets that entered the wire in the fault's direction. */
  readonly packets: number
  readonly dropped: number
  readonly flaps: number
}

/** Below the servers' MTU, so that their full segments are lost on every link. */
const LARGE_PACKET_BYTES = 1400
const FLAP_DOWN_MS = 2000
const FLAP_UP_MS = 7000
const LOSS_SCALE = 100_000

/** Names the wire's device that receives a direction, and the chain of that direction's fault. */
const toDevice = ({ cable, from }: Direction): string => `c${cable}e${from}`
const reverse = ({ cable, from }: Direction): Direction => ({ cable, from: from === 0 ? 1 : 0 })

export const listDirections = (cable: number): Direction[] => [
  { cable, from: 0 },
  { cable, from: 1 },
]

/**
 * A namespace that every cable passes through. It forwards frames unchanged, so its faults show in no table
 * or error counter of a node.
 */
export class Wire implements Cabling {
  private readonly node: LabNode
  private readonly hasOffloads: boolean

  /** @param hasOffloads lets a port send many TCP segments as one packet, which is then lost as a whole */
  constructor(folder: string, hasOffloads: boolean) {
    this.node = new LabNode('wire', folder)
    this.hasOffloads = hasOffloads
  }

  async connect(cables: readonly PlannedCable[]): Promise<void> {
    await this.node.create()
    // The wire's devices must not send packets of their own.
    await this.node.script('echo 1 >/proc/sys/net/ipv6/conf/default/disable_ipv6')
    const segments = this.hasOffloads ? '' : 'gso_max_segs 1'
    const directions = cables.flatMap((_, cable) => listDirections(cable))
    const links = directions.map((direction) => {
      const { ends, mtu } = cables[direction.cable]!
      const { port, namespace } = ends[direction.from]
      const peer = `${toDevice(direction)} mtu ${mtu} netns ${this.node.namespace}`
      return `link add ${port} mtu ${mtu} ${segments} netns ${namespace} type veth peer name ${peer}\n`
    })
    execFileSync('ip', ['-batch', '-'], { input: links.join('') })
    const chains = directions.map((direction) => {
      const device = toDevice(direction)
      return `chain ${device} {}
        chain forward_${device} {
          type filter hook ingress device ${device} priority 0
          jump ${device}
          fwd to ${toDevice(reverse(direction))}
        }`
    })
    await this.node.script(
      `nft -f - <<END\ntable netdev wire {\ncounter dropped {}\n${chains.join('\n')}\n}\nEND`,
    )
    await this.setDevices(directions, 'up')
  }

  remove(): Promise<void> {
    return this.node.remove()
  }

  /** Returns a function that gives the number of packets that had entered a direction at this time. */
  readCounters(): (direction: Direction) => number {
    const text = readFileSync(`/proc/${this.node.namespace}/net/dev`, 'utf8')
    return (direction) => Number(new RegExp(`\\b${toDevice(direction)}: *\\d+ +(\\d+)`).exec(text)![1])
  }

  /** Starts a fault, and returns the function that repairs it. The wire has one fault at a time. */
  async inject(fault: CableFault): Promise<() => Promise<FaultEffect>> {
    const before = this.readCounters()(fault)
    const stop = fault.kind === 'flap' ? this.startFlapping(fault.cable) : await this.startDropping(fault)
    return async () => ({ ...(await stop()), packets: this.readCounters()(fault) - before })
  }

  private async startDropping(fault: CableFault): Promise<() => Promise<Omit<FaultEffect, 'packets'>>> {
    const chain = `netdev wire ${toDevice(fault)}`
    await this.node.script(`nft 'add rule ${chain} ${formatMatch(fault)} counter name dropped drop'`)
    return async () => {
      const output = await this.node.script(
        `nft flush chain ${chain} && nft reset counter netdev wire dropped`,
      )
      return { dropped: Number(/packets (\d+)/.exec(output)![1]), flaps: 0 }
    }
  }

  private startFlapping(cable: number): () => Promise<Omit<FaultEffect, 'packets'>> {
    const repair = new AbortController()
    const pause = (ms: number) => delay(ms, undefined, { signal: repair.signal }).catch(() => undefined)
    const flap = async (): Promise<number> => {
      let flaps = 0
      for (; !repair.signal.aborted; flaps++) {
        await this.setDevices(listDirections(cable), 'down')
        await pause(FLAP_DOWN_MS)
        await this.setDevices(listDirections(cable), 'up')
        await pause(FLAP_UP_MS)
      }
      return flaps
    }
    const flapping = flap()
    // The repair reports a failure.
    flapping.catch(() => undefined)
    return async () => {
      repair.abort()
      return { dropped: 0, flaps: await flapping }
    }
  }

  private async setDevices(directions: readonly Direction[], state: 'up' | 'down'): Promise<void> {
    const lines = directions.map((direction) => `link set dev ${toDevice(direction)} ${state}\n`)
    await this.node.script(`ip -batch - <<END\n${lines.join('')}END`)
  }
}

/** Formats the nftables expression for the packets that a fault drops. */
function formatMatch({ kind, lossPercent }: CableFault): string {
  if (kind === 'large') return `meta length > ${LARGE_PACKET_BYTES}`
  if (kind === 'loss')
    return `numgen random mod ${LOSS_SCALE} < ${Math.round((lossPercent / 100) * LOSS_SCALE)}`
  return ''
}
