import { existsSync } from 'node:fs'
import type { PacketReading, PortCounts } from '../../protocol/stats/packet-counts.ts'
import { readShortFile } from '../sources/sysctl.ts'
import { isPhysicalInterface } from './interface-counters.ts'
import { readOrEmpty } from './readings.ts'

/** The columns of /proc/net/dev, in the order of `PortCounts`. */
const COLUMNS = [9, 8, 11, 1, 0, 3]
/** Many drivers, and switchd, fetch the counters from the hardware every one or two seconds. */
const HARDWARE_LAG_MS = 2000
/** With fewer packets since the last reading, even live counters rarely move twice in a moment. */
const MIN_PACKETS_FOR_LAG_TEST = 200

interface Port {
  line: string
  carrierChanges: string | undefined
  lagMs: number
}

/** Measures the increase of the counters of the physical ports in this network namespace. */
export class PortMeter {
  private readonly root: string
  /** Null for an interface that is not physical. */
  private ports = new Map<string, Port | null>()

  /** @param root the directory that has `proc` and `sys` */
  constructor(root = '') {
    this.root = root
  }

  /** Returns the line of counters of each interface. */
  readLines(): Map<string, string> {
    const text = readOrEmpty(`${this.root}/proc/net/dev`)
    return new Map(text.matchAll(/^ *([^\s:]+): *(.*)$/gm).map(([, name, line]) => [name!, line!]))
  }

  /** Returns the increases since the previous call, without the idle ports. */
  measure(lines: ReadonlyMap<string, string>): PacketReading['ports'] {
    const previous = this.ports
    const increases: [string, PortCounts | null][] = []
    this.ports = new Map()
    for (const [name, line] of lines) {
      const port = previous.has(name) ? previous.get(name)! : this.describePort(name)
      this.ports.set(name, port)
      if (port && port.line !== line) increases.push([name, this.advance(name, port, line)])
    }
    return Object.fromEntries(increases)
  }

  listPorts(): string[] {
    return [...this.ports].flatMap(([name, port]) => (port ? name : []))
  }

  /** True if `testLag` could show that one of these ports has live counters. */
  needsLagTest(increases: PacketReading['ports']): boolean {
    return Object.values(increases).some(
      (counts) => counts && counts[6] > 0 && counts[0] + counts[3] >= MIN_PACKETS_FOR_LAG_TEST,
    )
  }

  /** Takes three reads in quick succession. Counters that are fetched periodically move at most once. */
  testLag(reads: readonly ReadonlyMap<string, string>[]): void {
    for (const [name, port] of this.ports) {
      if (!port) continue
      const counters = reads.map((lines) => parseCounters(lines.get(name) ?? ''))
      const packets = new Set(counters.map(([tx, , , rx]) => `${tx} ${rx}`))
      if (packets.size === reads.length) port.lagMs = 0
    }
  }

  private describePort(name: string): Port | null {
    const has = (file: string) => existsSync(`${this.root}/sys/class/net/${name}/${file}`)
    if (!isPhysicalInterface(name, () => has('device'))) return null
    const lagMs = has('device') || has('tun_flags') ? HARDWARE_LAG_MS : 0
    return { line: '', carrierChanges: undefined, lagMs }
  }

  private advance(name: string, port: Port, line: string): PortCounts | null {
    const carrierChanges = readShortFile(`${this.root}/sys/class/net/${name}/carrier_changes`)
    const isContinuous = port.line !== '' && carrierChanges === port.carrierChanges
    const before = parseCounters(port.line)
    const increases = parseCounters(line).map((count, i) => Number(count - before[i]!))
    port.line = line
    port.carrierChanges = carrierChanges
    const isValid = isContinuous && increases.every((count) => count >= 0 && Number.isSafeInteger(count))
    return isValid ? ([...increases, port.lagMs] as unknown as PortCounts) : null
  }
}

/** A byte counter outgrows a JavaScript number within days at 400 Gbit/s. */
function parseCounters(line: string): bigint[] {
  const fields = line.match(/\d+/g) ?? []
  return COLUMNS.map((column) => BigInt(fields[column] ?? 0))
}
