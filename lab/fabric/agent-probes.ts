import { expectSuccess } from '../cluster/form.ts'
import { until } from '../util/until.ts'
import type { NetqRunner } from './compare.ts'
import type { Topology } from './topology.ts'

interface ProbeRow {
  readonly hostname: string
  readonly source: string
  readonly target: string
  readonly targetHostname: string | null
  readonly state: string
}

/** Longer than a probe period, and than the time that a new assignment takes to show results. */
const PERIOD_MS = 3000
const ASSIGNMENT_MS = 18_000
const TIMEOUT_MS = 120_000

/** Agents that start afterward probe at once; running ones do from their next heartbeat. */
export async function turnProbesOn(netq: NetqRunner): Promise<void> {
  await expectSuccess(netq('set', 'probes', 'on'))
}

export async function readProbeRows(netq: NetqRunner): Promise<ProbeRow[]> {
  const { out } = await netq('show', 'probes', 'json')
  return (JSON.parse(out) as { probe?: ProbeRow[] }).probe ?? []
}

/** Waits until the probe results have settled. A fault before a pair's first reply would leave it unknown. */
export async function waitForProbes(topology: Topology, netq: NetqRunner): Promise<void> {
  const nodes = topology.nodes.filter(({ isPolled }) => !isPolled)
  let previous = ''
  let changedAt = 0
  const hasSettled = async () => {
    const rows = await readProbeRows(netq)
    const text = rows.map(({ source, target, state }) => `${source} ${target} ${state}`).join()
    if (text !== previous) [previous, changedAt] = [text, performance.now()]
    const pairs = new Set(rows.map(({ hostname, targetHostname }) => `${hostname} ${targetHostname}`))
    // Routers do not probe servers.
    const isFullMesh = nodes.every((a) =>
      nodes.every(
        (b) => a === b || (a.role !== 'server' && b.role === 'server') || pairs.has(`${a.name} ${b.name}`),
      ),
    )
    const isAnswered = rows.some(({ state }) => state === 'ok')
    return isAnswered && performance.now() - changedAt > (isFullMesh ? PERIOD_MS : ASSIGNMENT_MS)
  }
  await until('the probe results have settled', hasSettled, TIMEOUT_MS)
}
