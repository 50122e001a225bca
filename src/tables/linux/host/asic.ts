import { naturalCompare } from '../../../text/format/natural-sort.ts'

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
 * Summarizes `/etc/cumulus/ports.conf` as, e.g., `48 x 10G & 6 x 40G`. A breakout port counts once. Returns
 * undefined if any line is unrecognized, because the totals would be wrong.
 * @param lines e.g. `1=100G`, `2=4x25G`, `3=40G/4` (one of four ganged ports), `4=disabled`
 */
export function summarizePorts(lines: readonly string[]): string | undefined {
  const counts = new Map<string, number>()
  for (const line of lines) {
    const kind = parsePortSpeed(line)
    if (kind === undefined) return undefined
    counts.set(kind, (counts.get(kind) ?? 0) + 1)
  }
  if (counts.size === 0) return undefined
  return [...counts]
    .sort(([a], [b]) => naturalCompare(a, b))
    .map(([kind, count]) => (kind === 'disabled' ? `${count} disabled` : `${count} x ${kind}`))
    .join(' & ')
}

function parsePortSpeed(line: string): string | undefined {
  const setting = /^\d+\s*=\s*([^\s#]+)/.exec(line)?.[1]
  if (setting === 'disabled') return setting
  const [, lanes = '1', speed, gangSize = '1'] = /^(?:(\d+)x)?(\d+)G(?:\/(\d+))?$/.exec(setting ?? '') ?? []
  return speed === undefined ? undefined : `${(Number(lanes) * Number(speed)) / Number(gangSize)}G`
}
