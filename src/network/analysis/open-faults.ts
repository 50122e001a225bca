import type { AlertCondition } from '../../protocol/alerts/condition.ts'
import { describeWiring } from '../cabling/wiring.ts'
import type { NetworkState } from '../state/network-state.ts'
import type { Failure, ImpactFinding } from './failure.ts'
import type { Impact } from './impact.ts'
import { formatPort, type Port } from './port-map.ts'

/** An alert that is not resolved, with the conditions that still hold. Its cause comes first. */
export interface OpenAlert {
  readonly id: string
  readonly conditions: readonly AlertCondition[]
}

/** Names each alert with a fault on the surviving paths. A fault of what fails goes away with it. */
export function assessOpenFaults(
  snapshot: NetworkState,
  failure: Failure,
  { shifts, detour }: Impact,
  alerts: readonly OpenAlert[],
): ImpactFinding[] {
  if (alerts.length === 0 || detour.size === 0) return []
  // Traffic crosses the cable of an end host with or without the failure, unless it shifts to that cable.
  const hosts = new Set(describeWiring(snapshot).endHosts)
  const shifted = new Set(shifts.flatMap(({ to }) => to))
  const ends = [...detour].filter((port) => {
    const cable = [port, port.peer ?? port]
    return cable.some((end) => shifted.has(end)) || !cable.some(({ hostname }) => hosts.has(hostname))
  })
  const nodes = new Set(ends.map(({ hostname }) => hostname))
  const used = listInterfaces(ends)
  const failed = listInterfaces([...failure.ports])
  const isOn = (names: ReadonlySet<string>, { hostname, interface: name = '' }: AlertCondition) =>
    [name, snapshot.findLink(hostname, name)?.parent].some((one) => names.has(`${hostname} ${one}`))
  const concernsFailure = (condition: AlertCondition) =>
    failure.nodes.has(condition.hostname) ||
    failure.nodes.has(condition.peer ?? '') ||
    (isOn(failed, condition) && !isOn(used, condition))
  const isOnDetour = (condition: AlertCondition) =>
    condition.interface === undefined
      ? nodes.has(condition.hostname) && threatensForwarding(condition)
      : isOn(used, condition)
  return alerts.flatMap(({ id, conditions }): ImpactFinding | [] => {
    const isCauseFailed = conditions[0] !== undefined && concernsFailure(conditions[0])
    const faults = conditions.filter(
      (one) =>
        one.severity !== 'INFO' &&
        isOnDetour(one) &&
        !concernsFailure(one) &&
        !(isCauseFailed && one.scope === 'path'),
    )
    if (faults.length === 0) return []
    const reason = `the remaining path has alert ${id}: ${faults[0]!.message}`
    return { result: 'degraded', code: 'open-fault', nodes: faults.map(({ hostname }) => hostname), reason }
  })
}

const listInterfaces = (ports: readonly Port[]): Set<string> =>
  new Set(ports.flatMap((port) => [formatPort(port), formatPort({ ...port, interface: port.bundle })]))

/**
 * For a condition of a whole node. The graph already knows the paths that are lost or not redundant, and a
 * local warning, such as for NTP, does not affect traffic.
 */
function threatensForwarding({ scope, severity, diagnosis }: AlertCondition): boolean {
  if (scope === 'path') return diagnosis?.kind === 'probe'
  return scope !== 'local' || severity !== 'WARNING'
}
