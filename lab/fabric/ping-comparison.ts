import { setTimeout as delay } from 'node:timers/promises'
import type { OutageJson } from '../../src/protocol/outages/outage-json.ts'
import type { IntervalRecord } from '../../src/protocol/query/trace-history.ts'
import { expectSuccess } from '../cluster/form.ts'
import { until } from '../util/until.ts'
import type { NetqRunner } from './compare.ts'
import type { FabricNetwork } from './network.ts'
import { OUTAGE_SOURCE, type Outage } from './outages.ts'
import { readPingLosses, type Span } from './ping-record.ts'

const TOLERANCE_S = 1
const RECORD_TIMEOUT_MS = 60_000

/** What the ping, `show outages` and `trace ... between` say about one stretch of time. */
export interface PingComparison {
  readonly ping: readonly Span[]
  readonly outages: readonly OutageJson[]
  readonly intervals: readonly IntervalRecord[]
}

export const getTimeSeconds = (): number => Date.now() / 1000

/** Covers the time from `start` until now. */
export async function compareWithPing(
  fabric: FabricNetwork,
  netq: NetqRunner,
  target: string,
  start: number,
): Promise<PingComparison> {
  const end = getTimeSeconds()
  const from = new Date(1000 * start).toISOString()
  const to = new Date(1000 * end).toISOString()
  const range = ['between', from, 'and', to, 'json']
  let outages: OutageJson[] = []
  const isRecorded = async () => {
    await delay(500)
    const shown = JSON.parse(await expectSuccess(netq('show', 'outages', ...range)))
    outages = shown.outages
    return shown.recordedUntil > end
  }
  await until('the outages are recorded', isRecorded, RECORD_TIMEOUT_MS)
  const { intervals } = JSON.parse((await netq('trace', target, 'from', OUTAGE_SOURCE, ...range)).out)
  return { ping: await readPingLosses(fabric, target, { start, end }), outages, intervals }
}

/** The nodes time the fault themselves, so that its length does not depend on this process. */
export async function injectBriefly(
  fabric: FabricNetwork,
  { nodes, begin, heal }: Outage,
  seconds: number,
): Promise<void> {
  await Promise.all(nodes.map((name) => fabric.getNode(name).script(`${begin}; sleep ${seconds}; ${heal}`)))
}

/** Returns how much later than the ping the spans that overlap its loss begin and end, in seconds. */
function findOffsets(loss: Span, spans: readonly Span[]): number[] {
  const own = spans.filter(({ start, end }) => start < loss.end && end > loss.start)
  if (own.length === 0) return []
  return [
    Math.min(...own.map(({ start }) => start)) - loss.start,
    Math.max(...own.map(({ end }) => end)) - loss.end,
  ]
}

export interface PingVerdict {
  readonly line: string
  /** False if only probes saw the fault. */
  readonly isModeled: boolean
  readonly outagesAgree: boolean
  readonly traceAgrees: boolean
}

export function assessComparison({ ping, outages, intervals }: PingComparison): PingVerdict {
  const modeled = outages.filter(({ source }) => source === 'model')
  const listed = (modeled.length > 0 ? modeled : outages).map(({ start, end }) => ({
    start,
    end: end ?? Infinity,
  }))
  const dropped = intervals.filter(({ state }) => state === 'dropped' || state === 'partial')
  const compareWithPing = (spans: readonly Span[]) => {
    const offsets = ping.map((loss) => findOffsets(loss, spans))
    const extra = spans.filter(
      (span) => span.end - span.start > TOLERANCE_S && findOffsets(span, ping).length === 0,
    )
    const texts = offsets.map((pair) => pair.map((offset) => offset.toFixed(1)).join('/') || 'missed')
    return {
      agrees:
        extra.length === 0 &&
        offsets.every((pair) => pair.length > 0 && pair.every((one) => Math.abs(one) <= TOLERANCE_S)),
      text: [...texts, ...(extra.length > 0 ? [`${extra.length} more`] : [])].join(', ') || 'none',
    }
  }
  const byOutages = compareWithPing(listed)
  const byTrace = compareWithPing(dropped)
  const lost = ping.map(({ start, end }) => `${(end - start).toFixed(1)} s`).join(', ') || 'nothing'
  const isModeled = modeled.length > 0 || outages.length === 0
  return {
    line: `the ping lost ${lost}; start/end of ${outages.length} listed${isModeled ? '' : ' by probes'} ${byOutages.text}; of the trace ${byTrace.text}`,
    isModeled,
    outagesAgree: byOutages.agrees,
    traceAgrees: byTrace.agrees,
  }
}
