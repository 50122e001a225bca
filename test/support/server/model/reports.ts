import type { ControlDecisionInput } from '../../../../src/cluster/control/decide/types.ts'
import type {
  PeerPollResult,
  RedisReport,
  SentinelReport,
  ServerReport,
} from '../../../../src/protocol/cluster/server-report.ts'
import { PROTOCOL_VERSION } from '../../../../src/protocol/core/version.ts'
import { controllerReasons } from '../../../../src/protocol/messages/controller-reasons.ts'
import { unreachableReasons } from '../../../../src/protocol/messages/unreachable-reasons.ts'

export const A = '10.0.0.5'
export const B = '10.0.0.6'
export const C = '10.0.0.7'
export const D = '10.0.0.8'
export const ORDER: readonly string[] = [A, B, C]
export const CLUSTER = 'cluster'

/** Overriding a field with undefined removes it. */
type Overrides<T> = { [K in keyof T]?: T[K] | undefined }

function withOverrides<T extends object>(defaults: T, overrides: Overrides<T>): T {
  return Object.fromEntries(
    Object.entries({ ...defaults, ...overrides }).filter(([, value]) => value !== undefined),
  ) as T
}

export function redis(overrides: Overrides<RedisReport> = {}): RedisReport {
  return withOverrides<RedisReport>(
    {
      role: 'replica',
      linkUp: false,
      everLinked: false,
      loading: false,
      diskOk: true,
      offset: 0,
      replicas: [],
      minReplicas: 1,
      epoch: 1,
      marker: 10,
      markerTime: 0,
      applied: 5,
      clusterId: CLUSTER,
      generation: 1,
      servers: ORDER,
      priority: 100,
      onlyTls: true,
    },
    overrides,
  )
}

export const online = (...ips: readonly string[]) => ips.map((ip) => ({ ip, lag: 0, offset: 100 }))
export const asMaster = (overrides: Overrides<RedisReport> = {}) =>
  redis({ role: 'master', replicas: online(B, C), ...overrides })
export const following = (ip: string, overrides: Overrides<RedisReport> = {}) =>
  redis({ follows: ip, linkUp: true, everLinked: true, ...overrides })
/** A replica whose link to `ip` was up and is now down. */
export const lost = (ip: string, overrides: Overrides<RedisReport> = {}) =>
  following(ip, { linkUp: false, ...overrides })

export function sentinel(master: string, overrides: Overrides<SentinelReport> = {}): SentinelReport {
  return withOverrides<SentinelReport>(
    {
      master,
      epoch: 1,
      replicas: 2,
      others: 2,
      knows: ORDER,
      quorum: true,
      noQuorumMs: 0,
      tilt: false,
      failover: false,
      masterDown: false,
      onlyTls: true,
    },
    overrides,
  )
}

/** By default, a member of the cluster of A, B and C. */
export function member(ip: string, overrides: Overrides<ServerReport> = {}): ServerReport {
  return withOverrides<ServerReport>(
    {
      ip,
      version: '1',
      protocol: PROTOCOL_VERSION,
      fingerprint: ip,
      doing: freeTextReason('its work'),
      greets: [],
      voted: 0,
      clock: 0,
      blockedPaths: [],
      clusterKey: {
        id: 'first',
        serial: 0,
        acceptsPrevious: false,
        exposedTo: [],
        isRequested: false,
        unapplied: [],
      },
      desired: { order: ORDER, clusterId: CLUSTER, generation: 1, formed: true },
    },
    overrides,
  )
}

/** A server that has a server list but is not a member yet. */
export function configuredServer(
  ip: string,
  order: readonly string[],
  overrides: Overrides<ServerReport> = {},
): ServerReport {
  const desired = { order, clusterId: '', generation: 0, formed: false }
  const alone = asMaster({
    replicas: [],
    minReplicas: 0,
    clusterId: '',
    generation: 0,
    servers: [],
    monitored: { hosts: 0, devices: 0 },
  })
  return member(ip, { desired, redis: alone, ...overrides })
}

/** The view of the first server, given the other reports. The servers in `away` are unreachable. */
export function view(
  [mine, ...others]: readonly [ServerReport, ...ServerReport[]],
  overrides: Overrides<ControlDecisionInput> & { away?: readonly string[] } = {},
): ControlDecisionInput {
  const { away = [], ...rest } = overrides
  const peers = new Map<string, PeerPollResult>(others.map((report) => [report.ip, { report }]))
  for (const ip of away)
    peers.set(ip, { unreachable: unreachableReasons.create('not-running', { server: ip }) })
  return withOverrides<ControlDecisionInput>(
    {
      self: mine.ip,
      mine,
      peers,
      leaderlessMs: 0,
      splitBrainMs: 0,
      sinceSentinelRestartMs: 3_600_000,
      restartedFor: [],
      wrongMasterMs: 0,
      sentinelDisagreesMs: 0,
      isConfigApplied: true,
    },
    rest,
  )
}

/** Reports of three healthy members with this master, with per-server overrides. */
export function healthy(master: string, changed: Record<string, Overrides<ServerReport>> = {}) {
  const reports = ORDER.map((ip) => {
    const redisReport =
      ip === master
        ? asMaster({ replicas: online(...ORDER.filter((other) => other !== ip)) })
        : following(master)
    return member(ip, { redis: redisReport, sentinel: sentinel(master), ...changed[ip] })
  })
  return (self: string): [ServerReport, ...ServerReport[]] => [
    reports.find(({ ip }) => ip === self)!,
    ...reports.filter(({ ip }) => ip !== self),
  ]
}

/** A controller reason with free text instead of a code. */
export const freeTextReason = (sentence: string) => controllerReasons.create('said', { sentence })
/** An unreachable reason with free text instead of a code. */
export const freeTextUnreachable = (sentence: string) => unreachableReasons.create('said', { sentence })
