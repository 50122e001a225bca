import { findInterfaceIncrease } from '../../contracts/protocol/misread-counters.ts'
import { isSampleStale } from '../../contracts/protocol/samples.ts'
import type { LatestSample } from '../../store/read/latest-samples.ts'
import type { SampleAccess } from '../../store/read/sample-access.ts'
import { createArraySchema, type JsonSchema, numberSchema, stringSchema } from '../core/json-schema.ts'
import { createListSchema, defineColumns, withFormat } from '../core/result-columns.ts'
import type { LinkErrors, TraceResult } from './trace.ts'

export const linkErrorsSchema: JsonSchema = {
  ...createListSchema(
    {
      hostname: stringSchema,
      interface: stringSchema,
      paths: createArraySchema(numberSchema),
      seconds: withFormat(numberSchema, 'seconds'),
      rxErrors: numberSchema,
      rxDrops: numberSchema,
      txErrors: numberSchema,
      txDrops: numberSchema,
    },
    defineColumns({
      hostname: 'Hostname',
      interface: 'Interface',
      rxErrors: 'RX Errors',
      rxDrops: 'RX Drops',
      txErrors: 'TX Errors',
      txDrops: 'TX Drops',
      seconds: 'Over',
      paths: 'Paths',
    }),
  ),
  description: 'The ports on the paths with errors or drops in the last minutes; omitted if none is known',
}

/** Adds the errors and drops of the last minutes. They may concern other traffic, so no verdict changes. */
export async function addLinkErrors(
  results: readonly TraceResult[],
  samples: SampleAccess,
  now: number,
): Promise<TraceResult[]> {
  const hops = results.flatMap(({ paths }) => paths.flatMap((path) => path.hops))
  const byHost = await samples.readLatest(
    'interfaces',
    [...new Set(hops.map(({ hostname }) => hostname))],
    'baseline',
  )
  return results.map((result) => {
    const linkErrors = listPorts(result).flatMap((port) => countErrors(port, byHost.get(port.hostname), now))
    return linkErrors.length > 0 ? { ...result, linkErrors } : result
  })
}

/** Linux counts control frames that no socket wants, such as LLDP or STP, as drops on a healthy port. */
const BENIGN_RX_DROPS_PER_SECOND = 1

type PathPort = Pick<LinkErrors, 'hostname' | 'interface' | 'paths'>

/** Lists each port once, in the order of the paths. */
function listPorts({ paths }: TraceResult): PathPort[] {
  const ports = new Map<string, PathPort & { paths: number[] }>()
  for (const [i, { hops }] of paths.entries())
    for (const { hostname, inPort, outPort } of hops)
      for (const name of [inPort, outPort]) {
        if (name === null) continue
        const port = ports.get(`${hostname}\t${name}`) ?? { hostname, interface: name, paths: [] }
        if (port.paths.at(-1) !== i + 1) port.paths.push(i + 1)
        ports.set(`${hostname}\t${name}`, port)
      }
  return [...ports.values()]
}

function countErrors(
  port: PathPort,
  sample: LatestSample<'interfaces'> | undefined,
  now: number,
): LinkErrors[] {
  if (!sample?.previous || isSampleStale('interfaces', sample.time, now)) return []
  const increase = findInterfaceIncrease(sample, sample.previous, port.interface)
  if (!increase) return []
  const { rx_errs, rx_drop, tx_errs, tx_drop } = increase
  const seconds = Math.round((now - sample.previous.time) / 1000)
  if (rx_errs + tx_errs + tx_drop === 0 && rx_drop <= BENIGN_RX_DROPS_PER_SECOND * seconds) return []
  return [{ ...port, seconds, rxErrors: rx_errs, rxDrops: rx_drop, txErrors: tx_errs, txDrops: tx_drop }]
}
