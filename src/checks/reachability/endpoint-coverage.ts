import { isPrivate } from '../../base/text/net/ip.ts'
import { isManagementPort } from '../../base/text/net/management-port.ts'
import type { PortRef } from '../../network/cabling/ports.ts'
import { listAgentlessEndpoints, recallAgentless } from '../../network/expectations/agentless-endpoints.ts'
import { Baseline } from '../../network/expectations/baseline.ts'
import {
  type BaselineSource,
  type DestinationKey,
  qualifySource,
  toAddressKey,
  toAgentlessKey,
  toRouterKey,
} from '../../network/expectations/baseline-keys.ts'
import { listLostHosts, type PortHost } from '../../network/expectations/host-ports.ts'
import type { FlowEndpoint } from '../../network/graph/endpoints.ts'
import { findPaths } from '../../network/graph/path-model.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import { evaluatePairs, LIMIT_REASONS } from './forwarding-paths.ts'
import { toEndpointKey } from './gateways.ts'

export const ENDPOINT_KINDS = ['loopback', 'host', 'host without agent', 'outside'] as const
/**
 * - `partly lost`: some paths to it are lost, and others are verified.
 * - `partly verified`: some paths to it cross a router without an agent.
 * - `not verified`: no path to it has worked yet.
 * - `off`: its port has no carrier, or its prefix is withdrawn.
 */
export const ENDPOINT_STATES = [
  'lost',
  'partly lost',
  'unknown',
  'not verified',
  'partly verified',
  'off',
  'verified',
] as const

export interface EndpointCoverage {
  readonly name: string
  readonly kind: (typeof ENDPOINT_KINDS)[number]
  readonly address: string
  readonly vrf: string | null
  readonly mac: string | null
  /** Its own interface, or the ports that it is behind. */
  readonly ports: readonly PortRef[]
  readonly nodes: readonly string[]
  readonly state: (typeof ENDPOINT_STATES)[number]
  /** The numbers of sources whose round trips to it are expected, and are verified now. */
  readonly paths: number
  readonly verifiedPaths: number
  readonly reason: string | null
}

type Subject = Pick<EndpointCoverage, 'name' | 'kind' | 'address' | 'vrf' | 'mac' | 'ports' | 'nodes'>

/** Tells for each endpoint how much of the way to it is verified. */
export function listEndpointCoverage(snapshot: NetworkState): EndpointCoverage[] {
  const paths = findPaths(snapshot)
  const baseline = Baseline.of(snapshot.baseline)
  const tally = evaluatePairs(snapshot)
  const findings = Map.groupBy(
    tally.listByDestination(),
    ({ destination }) => destination.name ?? destination.ip,
  )
  const agentless = recallAgentless(paths, baseline)
  const present = new Set(listAgentlessEndpoints(snapshot, paths, agentless).map(({ key }) => key))
  const byKind = new Map<
    ReadonlySet<BaselineSource>,
    Readonly<Record<string, readonly unknown[] | undefined>>
  >()
  const isBehindOwnRouter = (name: string) =>
    agentless.gateways.some(
      ({ hostname, interface: port, ip }) =>
        hostname === name && isPrivate(ip) && paths.network.settings.get(name, port).ipv4Forwarding === false,
    )
  const describe = (key: DestinationKey, subject: Subject, own?: BaselineSource): EndpointCoverage => {
    const sources = baseline.getSources(key)
    if (!byKind.has(sources))
      byKind.set(
        sources,
        Object.groupBy(sources, (one) => (typeof one === 'string' ? 'node' : one.kind)),
      )
    const { gap = [], nat = [] } = byKind.get(sources)!
    const isOwnGap = key.kind === 'host' && sources.has(qualifySource('gap', key))
    // The routers between an exit and a private prefix are the network's own, unlike the Internet.
    const isBeyond =
      (key.kind === 'outside' && (isPrivate(key.prefix) || subject.nodes.every(isBehindOwnRouter))) ||
      (key.kind === 'endpoint' && baseline.expectations.get(key)!.attachment!.gateways.length === 0)
    const plain = sources.size - gap.length - nat.length - Number(own !== undefined && sources.has(own))
    const whole = isBeyond ? 0 : plain
    const gapped = gap.length - Number(isOwnGap) + plain - whole
    const found = (findings.get(subject.address) ?? []).map(({ finding }) => finding)
    const worst = found.find(({ verdict }) => verdict === 'failed') ?? found[0]
    const isOff = (key.kind === 'endpoint' || key.kind === 'outside') && !present.has(key)
    const isLeftOut = tally.leftOut.has(subject.address)
    const usual = isOff
      ? 'off'
      : whole + gapped === 0
        ? 'not verified'
        : gapped > 0 || isLeftOut
          ? 'partly verified'
          : 'verified'
    const state = worst?.verdict === 'failed' ? 'lost' : worst || !tally.isComplete ? 'unknown' : usual
    const stopped =
      isOff || !tally.isComplete ? whole : found.reduce((sum, { about }) => sum + Number(about.pairs), 0)
    const counts = { paths: isOff ? 0 : whole + gapped, verifiedPaths: Math.max(0, whole - stopped) }
    const part = findings.get(tally.lostParts.get(subject.address) ?? '')?.[0]?.finding
    const isPartial = worst?.verdict === 'failed' ? counts.verifiedPaths > 0 : part !== undefined
    const reason = (worst ?? part)?.reason ?? (isLeftOut ? LIMIT_REASONS.gaps : null)
    return { ...subject, state: isPartial ? 'partly lost' : state, ...counts, reason }
  }
  const { routers, hosts, furtherAddresses } = paths.endpoints
  const toSubject = ({ hostname, ip, vrf }: FlowEndpoint) => ({
    name: hostname,
    address: ip,
    vrf,
    mac: null,
    nodes: [hostname],
  })
  // A management port, and a router's link, count only once another host has reached them.
  const loopbacks = routers.filter(({ isPrimary }) => isPrimary)
  const routerNames = new Set(loopbacks.map(({ hostname }) => hostname))
  return [
    ...loopbacks.map((one) =>
      describe(toRouterKey(one.ip), { ...toSubject(one), kind: 'loopback', ports: [] }, one.hostname),
    ),
    ...hosts.flatMap((one) => {
      const key = toEndpointKey(one)
      const ports = [{ hostname: one.hostname, interface: one.interface }]
      const coverage = describe(key, { ...toSubject(one), kind: 'host', ports }, key)
      return coverage.paths === 0 &&
        coverage.reason === null &&
        (isManagementPort(one.interface) || routerNames.has(one.hostname))
        ? []
        : coverage
    }),
    ...furtherAddresses.flatMap((one) => {
      const ports = [{ hostname: one.hostname, interface: one.main.interface }]
      const subject = { ...toSubject(one), kind: 'host', ports } as const
      const coverage = describe(toAddressKey(one.vrf, one.ip), subject, toEndpointKey(one.main))
      return coverage.paths === 0 && isManagementPort(one.main.interface) ? [] : coverage
    }),
    ...[...agentless.places].map(
      ([
        key,
        {
          attachment: { mac = null, ports },
          origins: nodes,
        },
      ]) =>
        key.kind === 'endpoint'
          ? describe(
              key,
              { name: key.ip, kind: 'host without agent', address: key.ip, vrf: key.vrf, mac, ports, nodes },
              key,
            )
          : describe(key, {
              name: key.prefix.endsWith('/0') ? 'Internet' : key.prefix,
              kind: 'outside',
              address: key.prefix,
              vrf: null,
              mac,
              ports,
              nodes,
            }),
    ),
    ...describeOffHosts(
      listLostHosts(snapshot, baseline).filter(
        ({ vrf, ip }) => !agentless.places.has(toAgentlessKey(vrf, ip)),
      ),
    ),
  ]
}

/** The baseline no longer has the paths of these hosts, but still their ports. */
function describeOffHosts(hosts: readonly PortHost[]): EndpointCoverage[] {
  return [...Map.groupBy(hosts, ({ vrf, ip }) => `${vrf} ${ip}`).values()].map((places) => {
    const { ip, vrf, mac } = places[0]!
    const ports = places.map((place) => ({ hostname: place.hostname, interface: place.interface }))
    const nodes = [...new Set(ports.map(({ hostname }) => hostname))]
    const subject = { name: ip, kind: 'host without agent', address: ip, vrf, mac, ports, nodes } as const
    return { ...subject, state: 'off', paths: 0, verifiedPaths: 0, reason: null }
  })
}
