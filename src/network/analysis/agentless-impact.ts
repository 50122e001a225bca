import type { PortRef } from '../cabling/ports.ts'
import { listAgentlessEndpoints, recallAgentless } from '../expectations/agentless-endpoints.ts'
import { Baseline } from '../expectations/baseline.ts'
import type { FlowEndpoint } from '../graph/endpoints.ts'
import type { NetworkPaths } from '../graph/path-model.ts'
import type { NetworkState } from '../state/network-state.ts'
import type { Failure } from './failure.ts'
import { formatPort, type PortMap } from './port-map.ts'

/** The hosts without an agent that share a subnet and their ports. The first stands for all in the pairs. */
export interface HostGroup {
  readonly names: readonly string[]
  /** At a gateway, if possible one that stays up. Undefined if the subnet has none. */
  readonly endpoint: FlowEndpoint | undefined
  /** True if the failure takes all their ports. */
  readonly isDetached: boolean
}

export function listHostGroups(
  snapshot: NetworkState,
  paths: NetworkPaths,
  ports: PortMap,
  failure: Failure,
): HostGroup[] {
  const isLost = (port: PortRef) => {
    const carriers = ports.find(port)
    return (
      failure.nodes.has(port.hostname) ||
      (carriers.length > 0 && carriers.every((one) => failure.ports.has(one)))
    )
  }
  const remembered = recallAgentless(paths, Baseline.of(snapshot.baseline))
  // A router's address on a link is no host. The routes through it are assessed instead.
  const routerMacs = new Set(remembered.gateways.flatMap(({ mac }) => mac ?? []))
  const hosts = listAgentlessEndpoints(snapshot, paths, remembered).filter(
    ({ key, attachment: { mac = '', ports: own } }) =>
      key.kind === 'endpoint' &&
      !routerMacs.has(mac) &&
      own.some((port) => !ports.find(port)[0]?.isManagement),
  )
  const groups = Map.groupBy(
    hosts,
    ({ vrf, attachment }) => `${vrf} ${attachment.subnet} ${attachment.ports.map(formatPort)}`,
  )
  return [...groups.values()].map((group) => {
    const { ip, vrf, attachment } = group[0]!
    const gateway = attachment.gateways.find((port) => !isLost(port)) ?? attachment.gateways[0]
    return {
      names: group.map((host) => host.ip),
      endpoint: gateway && { hostname: gateway.hostname, vrf, ip, name: ip, ingress: gateway.interface },
      isDetached: attachment.ports.every(isLost),
    }
  })
}
