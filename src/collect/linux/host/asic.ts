import { naturalCompare } from '../../../base/text/format/natural-sort.ts'

/** A switch ASIC. Unknown properties are omitted. */
export interface Asic {
  readonly vendor: string
  readonly model?: string
  readonly modelId?: string
}

const BROADCOM_VENDOR_ID = '0x14e4'

/** Broadcom BCM56xxx families, by the first four digits of the part number. */
const BROADCOM_FAMILIES: Readonly<Record<string, string>> = {
  '5684': 'Trident',
  '5685': 'Trident2',
  '5686': 'Trident2+',
  '5687': 'Trident3',
  '5688': 'Trident4',
  '5696': 'Tomahawk',
  '5697': 'Tomahawk2',
  '5698': 'Tomahawk3',
  '5699': 'Tomahawk4',
}

/** Keyed by the PCI device IDs in the mlxsw driver. */
const MELLANOX_MODELS: Readonly<Record<string, string>> = {
  '0xcb84': 'Spectrum',
  '0xcf6c': 'Spectrum-2',
  '0xcf70': 'Spectrum-3',
  '0xcf80': 'Spectrum-4',
}

/**
 * Finds a known switch ASIC among Broadcom and Mellanox PCI devices, most of which are NICs.
 * @param devices vendor and device ID pairs, e.g. `0x14e4 0xb960`
 */
export function detectAsic(devices: readonly string[]): Asic | undefined {
  for (const line of devices) {
    const [vendor, device = ''] = line.split(' ')
    // Device 0xb960 is the BCM56960.
    const digits = vendor === BROADCOM_VENDOR_ID ? /^0xb(\d{3})$/.exec(device)?.[1] : undefined
    if (digits !== undefined) {
      const model = BROADCOM_FAMILIES[`56${digits.slice(0, 2)}`]
      return { vendor: 'Broadcom', ...(model === undefined ? {} : { model }), modelId: `BCM56${digits}` }
    }
    if (vendor !== BROADCOM_VENDOR_ID && Object.hasOwn(MELLANOX_MODELS, device))
      return { vendor: 'Mellanox', model: MELLANOX_MODELS[device]! }
  }
  return undefined
}

/**
 * Summarizes `/etc/cumulus/ports.conf` as, e.g., `48 x 10G & 6 x 40G`. A breakout port counts once. Since
 * Cumulus Linux 5.4 the file has no speeds, which gives `30 unsplit & 1 split into 4 & 1 disabled`.
 * @param lines e.g. `1=100G`, `2=4x25G`, `3=40G/4` (one of four ganged ports), `4=disabled`, `5=1x`, `6=4x`
 */
export function summarizePorts(lines: readonly string[]): string | undefined {
  const settings = lines.flatMap((line) => /^\d+\s*=\s*([^\s#]*)/.exec(line)?.[1] ?? [])
  const groups = [...Map.groupBy(settings, describePort)]
  // Speeds come first, then the ports without one, then those that carry no traffic.
  const rank = (kind: string) => ['x ', 'unsplit', 'split', ''].findIndex((start) => kind.startsWith(start))
  groups.sort(([a], [b]) => rank(a) - rank(b) || naturalCompare(a, b))
  return groups.map(([kind, ports]) => `${ports.length} ${kind}`).join(' & ') || undefined
}

function describePort(setting: string): string {
  if (setting === 'disabled' || setting === 'loopback') return setting
  const split = /^([1-9]\d*)x$/.exec(setting)?.[1]
  if (split !== undefined) return split === '1' ? 'unsplit' : `split into ${split}`
  const [, lanes = '1', speed, gangSize = '1'] = /^(?:(\d+)x)?(\d+)G(?:\/([1-9]))?$/.exec(setting) ?? []
  return speed === undefined ? 'unknown' : `x ${(Number(lanes) * Number(speed)) / Number(gangSize)}G`
}
