import { existsSync, readFileSync } from 'node:fs'
import { batchLineEncoders } from '../../model/protocol/batch.ts'

export const COUNTER_SAMPLE_INTERVAL_MS = 15_000

/** The columns of /proc/net/dev after the interface name; '' is a counter that is not collected. */
const COLUMNS = [
  ...['rx_bytes', 'rx_packets', 'rx_errs', 'rx_drop', '', 'rx_frame', '', 'rx_multicast'],
  ...['tx_bytes', 'tx_packets', 'tx_errs', 'tx_drop', '', 'tx_colls', 'tx_carrier', ''],
]

/** A switch port, a breakout port, or a container's interface. */
const PORT_NAME = /^(swp\d+(s\d+)?|eth\d+)$/
/** Interface names that the store accepts. Physical interfaces always match. */
const VALID_INTERFACE_NAME = /^[\w.@+-]{1,64}$/

/**
 * An interface is physical if it has a backing device (PCI, virtio, USB, ...) or is named like a port. The
 * name rule covers ASICs whose ports are tun devices, and a container's eth0, whose veth peer on the host is
 * not named like a port.
 */
export function isPhysicalInterface(name: string, hasDevice: (name: string) => boolean): boolean {
  return VALID_INTERFACE_NAME.test(name) && (PORT_NAME.test(name) || hasDevice(name))
}

/**
 * Converts /proc/net/dev to batch lines (docs/concepts/architecture.md). Counters are copied as text because
 * 64-bit values do not fit a JavaScript number. Zero counters, the majority, are omitted.
 */
export function toCounterSampleLines(procNetDev: string, shouldSample: (name: string) => boolean): string[] {
  return procNetDev.split('\n').flatMap((line) => {
    const [, name, rest] = /^\s*([^\s:]+):\s*(.*)$/.exec(line) ?? []
    if (name === undefined || rest === undefined || !shouldSample(name)) return []
    const fields = rest.trim().split(/\s+/)
    if (fields.length < COLUMNS.length || !fields.every((field) => /^\d+$/.test(field))) return []
    const json = COLUMNS.flatMap((counter, i) =>
      counter && fields[i] !== '0' ? `"${counter}":${fields[i]}` : [],
    )
    return [batchLineEncoders.sample(name, `{${json.join()}}`)]
  })
}

/** Samples every physical interface in this network namespace. */
export function readCounterSample(): string[] {
  return toCounterSampleLines(readFileSync('/proc/net/dev', 'utf8'), (name) =>
    isPhysicalInterface(name, (ifname) => existsSync(`/sys/class/net/${ifname}/device`)),
  )
}
