import { traceJson } from '../../unit/query/trace/helpers.ts'
import type { FakeNetwork } from './fake-network.ts'

/** A packet for `packet-oracle.py`. `id` is its source port, or the identifier of a ping. */
export interface Probe {
  readonly node: string
  readonly from: string
  readonly to: string
  readonly id: number
  readonly protocol: string
  readonly port: number
  readonly size: number
}

export type ProbeOutcome = 'answered' | 'replyDropped' | 'dropped'

/** Returns the outcomes of a probe's paths. It has none unless the trace is certain of them all. */
export async function traceProbe(network: FakeNetwork, probe: Probe) {
  const { paths, back } = await traceJson(network, probe.to, probe.from, {
    bidir: true,
    'ip-protocol': probe.protocol,
    ...(probe.protocol !== 'icmp' && { 'dst-port': `${probe.port}`, 'src-port': `${probe.id}` }),
    ...(probe.protocol !== 'tcp' && { 'packet-size': `${probe.size}` }),
  })
  const replies = paths.some(({ verdict }) => verdict === 'delivered') ? back.paths : []
  const all = [...paths, ...replies]
  const outcomes = new Set<ProbeOutcome>([
    ...paths.flatMap(({ verdict }) => (verdict === 'dropped' ? 'dropped' : [])),
    ...replies.map(({ verdict }) => (verdict === 'dropped' ? 'replyDropped' : 'answered')),
  ])
  const isCertain = all.every(({ verdict, unverified }) => verdict !== 'unknown' && !unverified)
  return {
    outcomes: isCertain ? [...outcomes] : [],
    messages: all.flatMap(({ errors, unknown, warnings }) => [...errors, ...unknown, ...warnings]),
  }
}
