import { existsSync, readFileSync } from 'node:fs'
import { batchLineEncoders } from '../../protocol/core/batch.ts'
import type { InterfaceSample } from '../../protocol/stats/samples.ts'
import { isKnownSpeed } from '../../tables/link/port.ts'
import { readShortFile } from '../sources/sysctl.ts'

const PROC_NET_DEV = '/proc/net/dev'

/** These are sent even if they are 0, because an absent one is unknown. */
type LinkFields = Pick<InterfaceSample, 'carrier_changes' | 'speed_mbps'>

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
 * Converts /proc/net/dev to batch lines (src/store/lua/README.md). Counters are copied as text because
 * 64-bit values do not fit a JavaScript number. Zero counters, the majority, are omitted.
 */
export function toCounterSampleLines(
  procNetDev: string,
  shouldSample: (name: string) => boolean,
  readLink: (name: string) => LinkFields = () => ({}),
): string[] {
  return procNetDev.split('\n').flatMap((line) => {
    const [, name, rest] = /^\s*([^\s:]+):\s*(.*)$/.exec(line) ?? []
    if (name === undefined || rest === undefined || !shouldSample(name)) return []
    const fields = rest.trim().split(/\s+/)
    if (fields.length < COLUMNS.length || !fields.every((field) => /^\d+$/.test(field))) return []
    const json = COLUMNS.flatMap((counter, i) =>
      counter && fields[i] !== '0' ? `"${counter}":${fields[i]}` : [],
    )
    for (const [field, value] of Object.entries(readLink(name))) json.push(`"${field}":${value}`)
    return [batchLineEncoders.sample(name, `{${json.join()}}`)]
  })
}

const isSampled = (name: string): boolean =>
  isPhysicalInterface(name, (ifname) => existsSync(`/sys/class/net/${ifname}/device`))

/** Lists the physical interfaces in this network namespace. */
export function listPhysicalInterfaces(): string[] {
  const procNetDev = existsSync(PROC_NET_DEV) ? readFileSync(PROC_NET_DEV, 'utf8') : ''
  return [...procNetDev.matchAll(/^ *([^\s:]+):/gm)].map(([, name]) => name!).filter(isSampled)
}

/** Reading the speed can query the firmware, so it is read after a carrier change, and every 5 minutes. */
const SAMPLES_PER_SPEED_READ = 20

/** Samples every physical interface in this network namespace. */
export class InterfaceCounterSampler {
  private readonly links = new Map<string, LinkFields>()
  private count = 0

  lines(): string[] {
    if (this.count++ % SAMPLES_PER_SPEED_READ === 0) this.links.clear()
    return toCounterSampleLines(readFileSync(PROC_NET_DEV, 'utf8'), isSampled, (name) => this.readLink(name))
  }

  private readLink(name: string): LinkFields {
    const read = (file: string) => Number(readShortFile(`/sys/class/net/${name}/${file}`) || Number.NaN)
    const changes = read('carrier_changes')
    const known = this.links.get(name)
    if (known?.carrier_changes === changes) return known
    const speed = read('speed')
    const link = {
      ...(Number.isSafeInteger(changes) && { carrier_changes: changes }),
      ...(isKnownSpeed(speed) && { speed_mbps: speed }),
    }
    this.links.set(name, link)
    return link
  }
}
