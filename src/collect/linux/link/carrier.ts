import { defineSysctlSource } from '../../../tables/core/source-definitions.ts'
import { carrierTable } from '../../../tables/link/carrier.ts'
import { isPhysicalPortName } from '../../../tables/link/link.ts'
import { defineLinuxTable, type LinuxTableDefinition } from '../core/linux-table.ts'
import { parseSysctls } from '../core/sysctl.ts'
import { interfaceSource, type LinuxLink, parseInterfaces } from './interface-source.ts'

const toCounterPath = (name: string): string => `/sys/class/net/${name}/carrier_changes`

/** With the triggers of `interfaceSource`, so that each poll reads both. */
const counterSource = defineSysctlSource('carrier', [toCounterPath('*')], {
  triggers: interfaceSource.triggers,
})

interface PortCount {
  /** The kernel's counter at the last poll. Undefined if `link` showed the port as down then. */
  readonly changes: number | undefined
  readonly missedLosses: number
}

/** Each definition remembers the counters of its previous poll. */
export function createLinuxCarrierTable(): LinuxTableDefinition {
  let ports = new Map<string, PortCount>()
  return defineLinuxTable(carrierTable, {
    sources: [interfaceSource, counterSource],
    parse([interfaces, output]) {
      const counters = parseSysctls(output)
      ports = new Map(
        parseInterfaces(interfaces ?? '[]')
          .filter(({ name, kind }) => kind === undefined || isPhysicalPortName(name))
          .map((link) => [
            link.name,
            advance(ports.get(link.name), link, counters.get(toCounterPath(link.name))),
          ]),
      )
      return [...ports].flatMap(([name, { missedLosses }]) =>
        missedLosses > 0 ? { interface: name, missedLosses } : [],
      )
    },
  })
}

function advance(
  previous: PortCount | undefined,
  { operstate, flags }: LinuxLink,
  changes: number | undefined,
): PortCount {
  const missedLosses = previous?.missedLosses ?? 0
  if (operstate !== 'UP') return { changes: undefined, missedLosses }
  // The operational state follows the carrier up to a second later, so `link` may yet show this loss.
  if (!flags.includes('LOWER_UP')) return { changes: previous?.changes, missedLosses }
  if (changes === undefined || previous?.changes === undefined || changes < previous.changes)
    return { changes, missedLosses }
  // The counter is odd in a loss that ends before the interfaces are listed. The next poll counts that one.
  const losses = Math.floor((changes - previous.changes) / 2)
  return { changes: previous.changes + 2 * losses, missedLosses: missedLosses + losses }
}
