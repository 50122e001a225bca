import { isDeepStrictEqual } from 'node:util'
import { WIRING_TABLES } from '../../network/cabling/data-ports.ts'
import { describeWiring } from '../../network/cabling/wiring.ts'
import { Baseline } from '../../network/expectations/baseline.ts'
import { HostPortMemory } from '../../network/expectations/host-ports.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import type { Wiring } from '../../protocol/alerts/diagnosis.ts'
import type { BaselineRows } from '../../protocol/checks/baseline.ts'

/**
 * With 1,000 agents, a changing network is described every 20 s. The conditions show what has failed since.
 */
const INTERVAL_PER_AGENT_MS = 20

/** Decides when the notifier gets the wiring. Times are in milliseconds on a monotonic clock. */
export class WiringWatcher {
  private sent: Wiring | undefined
  private isChanged = true
  private hostPorts = ''
  private describedAt = -Infinity

  markChanged(inputs: ReadonlySet<string> | 'all'): void {
    this.isChanged ||=
      inputs === 'all' || inputs.has('baseline') || WIRING_TABLES.some(({ name }) => inputs.has(name))
  }

  /** Call it after the learner has looked for hosts. */
  noteHostPorts(snapshot: NetworkState): void {
    const ports = snapshot.keep(HostPortMemory).list().join()
    this.isChanged ||= ports !== this.hostPorts
    this.hostPorts = ports
  }

  isDue(now: number, agentCount: number): boolean {
    return now >= this.findDueTime(agentCount)
  }

  findDueTime(agentCount: number): number {
    return this.isChanged ? Math.max(0, this.describedAt + INTERVAL_PER_AGENT_MS * agentCount) : Infinity
  }

  /** Returns undefined if the notifier has this wiring already. */
  describe(snapshot: NetworkState, baseline: BaselineRows, now: number): Wiring | undefined {
    const remembered = Baseline.of(baseline).edges.listSingleHostPorts()
    const hostPorts = [...new Set([...remembered, ...snapshot.keep(HostPortMemory).list()])].sort()
    const previous = this.sent
    const wiring = { ...describeWiring(snapshot), ...(hostPorts.length > 0 && { hostPorts }) }
    this.sent = wiring
    this.isChanged = false
    this.describedAt = now
    return isDeepStrictEqual(wiring, previous) ? undefined : wiring
  }
}
