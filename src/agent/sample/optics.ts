import { isBlankModule } from '../../protocol/stats/optics-lanes.ts'
import type { OpticsQuantity, OpticsReading, OpticsSample, SampleData } from '../../protocol/stats/samples.ts'

/** The labels of `ethtool -m`. They differ between SFP modules and those with several lanes. */
const QUANTITY_LABELS: readonly (readonly [OpticsQuantity, RegExp])[] = [
  ['rxPower', /^(Receiver signal|Rcvr signal|Laser rx power)/],
  ['txPower', /^(Laser output power|Transmit avg optical power)/],
  ['biasCurrent', /^Laser (tx )?bias current/],
  ['temperature', /^Module temperature/],
  ['voltage', /^Module voltage/],
]

type Limit = Exclude<keyof OpticsReading, 'values'>
const LIMIT_LABELS: readonly (readonly [Limit, string])[] = [
  ['highAlarm', 'high alarm threshold'],
  ['lowAlarm', 'low alarm threshold'],
  ['highWarning', 'high warning threshold'],
  ['lowWarning', 'low warning threshold'],
]

/** Parses `port <name>` lines, each followed by `ethtool -m` output. Omits ports without diagnostics. */
export function parseOptics(output: string): SampleData['optics'] {
  const ports = new Map<string, OpticsSample>()
  for (const section of output.split(/^port /m).slice(1)) {
    const module = parseModule(section)
    // For a passive QSFP cable, ethtool prints zeros. A module without voltage could not have responded.
    if (Object.keys(module).length > 0 && module.voltage?.values[0] !== 0 && !isBlankModule(module))
      ports.set(section.split('\n', 1)[0]!, module)
  }
  return ports
}

function parseModule(text: string): OpticsSample {
  const measurements = [...text.matchAll(/^[ \t]*([^:\n]+?) *: (-?\d+(?:\.\d+)?) (?:mW|mA|V|degrees C)\b/gm)]
  const module: Partial<Record<OpticsQuantity, OpticsReading>> = {}
  for (const [quantity, pattern] of QUANTITY_LABELS) {
    const values: number[] = []
    const limits: Partial<Record<Limit, number>> = {}
    for (const [, label, value] of measurements) {
      if (!pattern.test(label!)) continue
      const [limit] = LIMIT_LABELS.find(([, suffix]) => label!.endsWith(suffix)) ?? []
      if (limit) limits[limit] = Number(value)
      else values.push(Number(value))
    }
    // Limits that the vendor has not programmed are equal: all bits are 0, or all are 1.
    const { highAlarm, lowAlarm, highWarning, lowWarning } = limits
    if (values.length > 0)
      module[quantity] = {
        values,
        ...(isRange(lowAlarm, highAlarm) && { highAlarm, lowAlarm }),
        ...(isRange(lowWarning, highWarning) && { highWarning, lowWarning }),
      }
  }
  return module
}

const isRange = (low: number | undefined, high: number | undefined): boolean =>
  low !== undefined && high !== undefined && low < high
