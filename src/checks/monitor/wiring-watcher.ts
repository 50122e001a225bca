import { isDeepStrictEqual } from 'node:util'
import { WIRING_TABLES } from '../../network/cabling/data-ports.ts'
import { formatPort, type PortRef } from '../../network/cabling/ports.ts'
import { describeWiring } from '../../network/cabling/wiring.ts'
import { Baseline } from '../../network/expectations/baseline.ts'
import { findAbsenceExcuse, findOnlyHost } from '../../network/expectations/host-ports.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import type { Wiring } from '../../protocol/alerts/diagnosis.ts'
import type { BaselineRows } from '../../protocol/checks/baseline.ts'
import { isCabledPort } from '../../tables/link/link.ts'

/**
 * With 1,000 agents, a changing network is described every 20 s. The conditions show what has failed since.
 */
const INTERVAL_PER_AGENT_MS = 20

/** Decides when the notifier gets the wiring. Times are in milliseconds on a monotonic clock. */
export class WiringWatcher {
  private sent: Wiring | undefined
  private isChanged = true
  private describedAt = -Infinity

  markChanged(inputs: ReadonlySet<string> | 'all'): void {
    this.isChanged ||=
      inputs === 'all' || inputs.has('baseline') || WIRING_TABLES.some(({ name }) => inputs.has(name))
  }

  isDue(now: number, agentCount: number): boolean {
    return now >= this.findDueTime(agentCount)
  }

  findDueTime(agentCount: number): number {
    return this.isChanged ? Math.max(0, this.describedAt + INTERVAL_PER_AGENT_MS * agentCount) : Infinity
  }

  /** Returns undefined if the notifier has this wiring already. */
  describe(snapshot: NetworkState, baseline: BaselineRows, now: number): Wiring | undefined {
    const previous = this.sent
    const wiring = { ...describeWiring(snapshot), ...describeHostPorts(snapshot, Baseline.of(baseline)) }
    this.sent = wiring
    this.isChanged = false
    this.describedAt = now
    return isDeepStrictEqual(wiring, previous) ? undefined : wiring
  }
}

function describeHostPorts(
  snapshot: NetworkState,
  baseline: Baseline,
): Pick<Wiring, 'hostPorts' | 'quietPorts'> {
  const ports = [...baseline.list('port'), ...baseline.list('vacant')].map(([key]) => key)
  const isQuiet = (port: PortRef) => {
    const link = snapshot.findLink(port.hostname, port.interface)
    return findAbsenceExcuse(baseline, port) !== undefined || (link !== undefined && !isCabledPort(link))
  }
  const format = (some: readonly PortRef[]) => [...new Set(some.map(formatPort))].sort()
  const hostPorts = format(ports.filter((port) => findOnlyHost(baseline, port)))
  const quietPorts = format(ports.filter(isQuiet))
  return { ...(hostPorts.length > 0 && { hostPorts }), ...(quietPorts.length > 0 && { quietPorts }) }
}
