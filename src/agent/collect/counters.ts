import { existsSync, readFileSync } from 'node:fs'
import { batchLines } from '../../model/protocol/batch.ts'

/** How often the counters are read, in milliseconds. */
export const COUNTER_SAMPLE_INTERVAL_MS = 15_000

/** Where the counters are in a line of /proc/net/dev, counted from behind the interface's name. */
const COUNTER_COLUMNS: readonly (readonly [counter: string, place: number])[] = [
  ['rx_bytes', 0],
  ['rx_packets', 1],
  ['rx_errs', 2],
  ['rx_drop', 3],
  ['rx_frame', 5],
  ['rx_multicast', 7],
  ['tx_bytes', 8],
  ['tx_packets', 9],
  ['tx_errs', 10],
  ['tx_drop', 11],
  ['tx_colls', 13],
  ['tx_carrier', 14],
]

/** A switch port or breakout port, and the one interface of a container. */
const PORT_NAME = /^(swp\d+(s\d+)?|eth\d+)$/
/** What the store takes as the name of an interface. Physical ones are never called anything else. */
const VALID_INTERFACE_NAME = /^[\w.@+-]{1,64}$/

/**
 * Whether an interface counts as physical: the kernel knows a device behind it (PCI, virtio, USB ...), or it
 * is called like a port. Names are needed because the ports of some ASICs are tun devices, and a container's
 * eth0 is one end of a veth pair, whose other end, on the host, is called anything but a port.
 */
export function isPhysicalInterface(name: string, hasDevice: (name: string) => boolean): boolean {
  return VALID_INTERFACE_NAME.test(name) && (PORT_NAME.test(name) || hasDevice(name))
}

/**
 * The lines of a batch (docs/architecture.md) for one reading of /proc/net/dev. Counters are copied digit for
 * digit, as 64 bits are more than a JavaScript number holds; those at 0, which most are, are left out.
 */
export function toCounterSampleLines(procNetDev: string, shouldSample: (name: string) => boolean): string[] {
  return procNetDev.split('\n').flatMap((line) => {
    const [, name, rest] = /^\s*([^\s:]+):\s*(.*)$/.exec(line) ?? []
    if (name === undefined || rest === undefined || !shouldSample(name)) return []
    const fields = rest.trim().split(/\s+/)
    if (fields.length < 16 || !fields.every((field) => /^\d+$/.test(field))) return []
    const counters = COUNTER_COLUMNS.filter(([, column]) => fields[column] !== '0')
    const json = counters.map(([counter, column]) => `"${counter}":${fields[column]}`).join(',')
    return [batchLines.sample(name, `{${json}}`)]
  })
}

/** One sample of every physical interface of this node (of this network namespace). */
export function readCounterSample(): string[] {
  return toCounterSampleLines(readFileSync('/proc/net/dev', 'utf8'), (name) =>
    isPhysicalInterface(name, (ifname) => existsSync(`/sys/class/net/${ifname}/device`)),
  )
}
