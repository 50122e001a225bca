/** Describes a trace as a subject of alerts. */

import { parseTypedIp } from '../../../src/base/text/net/typed-address.ts'
import { isInternet } from '../../../src/protocol/alerts/diagnosis.ts'
import type { PathEnd, PathSubject } from '../../lib/alert-subjects.ts'
import type { UrlParams } from '../../lib/router.ts'
import { getStopReason, listDistinct, type OneWayTrace, type TraceJson } from './trace-result.ts'

/** @param packet the parameters of the trace that describe its packets */
export function listTraceSubjects(result: TraceJson, packet: UrlParams): PathSubject[] {
  const { verdict, paths, back } = result
  const stops = [...paths, ...(back?.paths ?? [])].flatMap((path) => {
    const facts = getStopReason(path)?.facts
    return facts ? { hostname: facts.hostname ?? path.hops.at(-1)!.hostname, interface: facts.interface } : []
  })
  const protocol =
    packet.protocol?.toLowerCase() || (packet.port || packet['source-port'] ? 'tcp' : undefined)
  const from = toPathEnd(back?.to ?? result.from, result, back)
  const to = toPathEnd(result.to, back, result)
  return [{ kind: 'path', from, to, verdict, protocol, isSized: Boolean(packet.size), stops }]
}

/** The paths of an end without an agent begin at its switch, or nowhere. */
function toPathEnd(
  address: string,
  sent: OneWayTrace | undefined,
  received: OneWayTrace | undefined,
): PathEnd {
  const starts = (sent?.paths ?? [])
    .filter(({ hops: [first] }) => first?.inPort === null && first.inRouterIf === null)
    .filter(({ warnings }) => !warnings.some(({ code }) => code === 'source-without-agent'))
    .map(({ hops }) => hops[0]!.hostname)
  const routes = (received?.paths ?? []).flatMap(({ hops }) => hops.flatMap(({ route }) => route ?? []))
  return {
    hostnames: listDistinct(starts).filter((name) => !parseTypedIp(name)),
    address,
    isInside: routes.length > 0 && !routes.some(isInternet),
  }
}
