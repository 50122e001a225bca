import { formatAge } from '../../base/text/format/duration.ts'
import { pluralize } from '../../base/text/format/plurals-and-periods.ts'
import { formatTable, toPrintable } from '../../base/text/format/table.ts'
import { getLastHop, getPathMtu, type TraceHop, type TracePath } from '../../network/forwarding/path.ts'
import { findUnverifiedWarning } from '../../network/forwarding/stop-traits.ts'
import type { LinkErrors, ProbeEvidence, TraceResult } from './trace.ts'

const COLUMNS: readonly (readonly [head: string, field: keyof TraceHop])[] = [
  ['Hostname', 'hostname'],
  ['InPort', 'inPort'],
  ['InVlan', 'inVlan'],
  ['InTunnel', 'inTunnel'],
  ['InRtrIf', 'inRouterIf'],
  ['InVRF', 'inVrf'],
  ['OutRtrIf', 'outRouterIf'],
  ['OutVRF', 'outVrf'],
  ['OutTunnel', 'outTunnel'],
  ['OutPort', 'outPort'],
  ['OutVlan', 'outVlan'],
]

const END_LABELS = { dropped: 'dropped', unknown: 'incomplete' } as const

/** Computes the counters of the NetQ trace summary. */
export function summarizeTrace({ paths }: TraceResult) {
  const mtus = paths.flatMap((path) => getPathMtu(path) ?? [])
  return {
    pathCount: paths.length,
    errorCount: paths.filter(({ end }) => end.verdict === 'dropped').length,
    unknownCount: paths.filter(({ end }) => end.verdict === 'unknown').length,
    warningCount: paths.filter(({ warnings }) => warnings.length > 0).length,
    pathMtu: mtus.length > 0 ? Math.min(...mtus) : null,
  }
}

/** Formats one line per path or, with `detail`, a table with one row per hop. */
export function formatTrace(result: TraceResult, form: 'plain' | 'pretty' | 'detail'): string {
  const { pathCount, errorCount, unknownCount, warningCount, pathMtu } = summarizeTrace(result)
  const warnings = new Set(result.paths.flatMap((path) => path.warnings.map(({ sentence }) => sentence)))
  return [
    `Number of Paths: ${pathCount}${result.isTruncated ? ' or more' : ''}\n`,
    `Number of Paths with Errors: ${errorCount}\n`,
    `Number of Paths with Warnings: ${warningCount}\n`,
    `Number of Paths Not Known: ${unknownCount}\n`,
    `Path MTU: ${pathMtu ?? '-'}\n`,
    result.probe ? formatProbe(result.probe) : '',
    '\n',
    ...(form === 'detail'
      ? [formatDetailTable(result.paths)]
      : result.paths.map((path, i) => formatPath(path, i + 1, form))),
    ...(warnings.size > 0 ? ['\nWarnings:\n', ...[...warnings].map((warning) => `  ${warning}\n`)] : []),
    ...(result.linkErrors
      ? ['\nErrors and drops on these paths:\n', ...result.linkErrors.map(formatLinkErrors)]
      : []),
  ].join('')
}

/** `  leaf01:swp51: 12 RX errors, 1 TX drop in the last 4m:30s (paths 1, 3)` */
function formatLinkErrors(port: LinkErrors): string {
  const counts = [
    [port.rxErrors, 'RX error'],
    [port.rxDrops, 'RX drop'],
    [port.txErrors, 'TX error'],
    [port.txDrops, 'TX drop'],
  ] as const
  const amounts = counts.flatMap(([count, noun]) => (count > 0 ? pluralize(count, noun) : [])).join(', ')
  const paths = `${port.paths.length === 1 ? 'path' : 'paths'} ${port.paths.join(', ')}`
  return `  ${toPrintable(`${port.hostname}:${port.interface}`)}: ${amounts} in the last ${formatAge(port.seconds * 1000)} (${paths})\n`
}

/** `Probe: ok (10.0.0.3 to 10.0.0.5, RTT <1 ms)` */
function formatProbe({ state, source, target, lossPercent, rttMs }: ProbeEvidence): string {
  const details = [
    `${source} to ${target}`,
    lossPercent && `${lossPercent}% loss`,
    rttMs && `RTT <${rttMs} ms`,
  ]
  return `Probe: ${state} (${details.filter(Boolean).join(', ')})\n`
}

/** Formats the numbered path and, below it, why it was not delivered. */
function formatPath(path: TracePath, id: number, form: 'plain' | 'pretty'): string {
  const prefix = `${id}  `
  const line = `${prefix}${(form === 'plain' ? formatPlainPath : formatPrettyPath)(path)}\n`
  const end = formatEnd(path)
  return end ? `${line}${' '.repeat(prefix.length)}${end}\n` : line
}

/** Returns undefined for a packet that is delivered for certain. */
function formatEnd(path: TracePath): string | undefined {
  const { end } = path
  if (end.verdict !== 'delivered') return `${END_LABELS[end.verdict]}: ${end.reason.sentence}`
  const warning = findUnverifiedWarning(path)
  return warning && `delivered, not verified: ${warning.sentence}`
}

/** `server01 -- server01:eth1 -- leaf01:swp51 -- spine01:lo` */
export function formatPlainPath({ hops, end }: TracePath): string {
  const ports = hops.flatMap(({ hostname, outPort }) => (outPort === null ? [] : [`${hostname}:${outPort}`]))
  const { hostname } = hops.at(-1)!
  const last = end.verdict === 'delivered' ? [end.interface ? `${hostname}:${end.interface}` : hostname] : []
  // Show the last node even if the packet stops there.
  const stopped = last.length === 0 && hops.length > 1 && hops.at(-1)!.outPort === null ? [hostname] : []
  return [hops[0]!.hostname, ...ports, ...last, ...stopped].join(' -- ')
}

/** `server01 eth1 -- swp1 leaf01 <vlan10> vni: 10 swp51 -- swp1 spine01 <lo>` */
function formatPrettyPath(path: TracePath): string {
  const nodes = path.hops.map((hop) => {
    const isLast = hop === getLastHop(path)
    const end = isLast && path.end.verdict === 'delivered' ? path.end.interface || null : null
    const interfaces = new Set([hop.inRouterIf, hop.outRouterIf, end])
    const routers = [...interfaces].filter((name) => ![null, hop.inPort, hop.outPort].includes(name))
    const tokens = [
      hop.inPort,
      hop.inTunnel === null ? null : `vni: ${hop.inTunnel}`,
      hop.hostname,
      ...routers.map((name) => `<${name}>`),
      hop.outTunnel === null ? null : `vni: ${hop.outTunnel}`,
      hop.outPort,
    ]
    return tokens.filter((token) => token !== null).join(' ')
  })
  return nodes.join(' -- ')
}

function formatDetailTable(paths: readonly TracePath[]): string {
  // Omit the VLAN, tunnel and VRF columns when no hop uses them.
  const columns = COLUMNS.filter(([, field]) =>
    paths.some(({ hops }) => hops.some((hop) => hop[field] !== null && hop[field] !== 'default')),
  )
  const rows = paths.flatMap(({ hops }, i) =>
    hops.map((hop, j) => [`${i + 1}`, `${j + 1}`, ...columns.map(([, field]) => String(hop[field] ?? '-'))]),
  )
  const ends = paths.flatMap((path, i) => {
    const end = formatEnd(path)
    return end ? `Path ${i + 1} is ${end}\n` : []
  })
  const table = formatTable(['Id', 'Hop', ...columns.map(([head]) => head)], rows)
  return ends.length > 0 ? `${table}\n${ends.join('')}` : table
}
