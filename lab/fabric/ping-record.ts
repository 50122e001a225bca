import type { FabricNetwork } from './network.ts'
import { EXTERNAL, OTHER_SUBNET, OUTAGE_SOURCE, SAME_SUBNET } from './outages.ts'

const PING_INTERVAL_S = 0.1
/** A shorter silence may be a busy machine. */
const MIN_LOSS_S = 0.7

/** In epoch seconds. */
export interface Span {
  readonly start: number
  readonly end: number
}

/** Pings the targets of the lab's outages ten times a second. Returns a function that stops that. */
export async function startPings(fabric: FabricNetwork): Promise<() => Promise<unknown>> {
  const lines = [SAME_SUBNET, OTHER_SUBNET, EXTERNAL].map(
    (target) => `ping -nD -i${PING_INTERVAL_S} ${target} </dev/null >/run/ping-${target} 2>&1 & echo $!`,
  )
  const node = fabric.getNode(OUTAGE_SOURCE)
  const pids = (await node.script(lines.join('\n'))).trim().split('\n')
  return () => node.script(`kill ${pids.join(' ')}`)
}

/** Returns the times without a reply that overlap a span. */
export async function readPingLosses(fabric: FabricNetwork, target: string, within: Span): Promise<Span[]> {
  const program = `/bytes from/ { if (last && $2 - last > ${MIN_LOSS_S}) print last, $2; last = $2 }`
  const text = await fabric.getNode(OUTAGE_SOURCE).script(`awk -F'[][]' '${program}' /run/ping-${target}`)
  return [...text.matchAll(/(\S+) (\S+)/g)]
    .map(([, before, after]) => ({
      start: Number(before) + PING_INTERVAL_S / 2,
      end: Number(after) - PING_INTERVAL_S / 2,
    }))
    .filter(({ start, end }) => end > within.start && start < within.end)
}
