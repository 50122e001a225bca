import type {
  ClusterObservation,
  HealthSnapshot,
  RedisObservation,
  ServerObservation,
} from '../../../../src/cluster/health/types.ts'
import { controllerReasons } from '../../../../src/protocol/messages/controller-reasons.ts'
import { decodeServerStatus } from '../../../../src/protocol/messages/server-status.ts'

/** The current time in these tests: 2026-11-23T15:00:00Z. */
export const NOW = Date.UTC(2026, 10, 23, 15)
export const A = '10.0.0.5'
export const B = '10.0.0.6'
export const C = '10.0.0.7'

const common = { loading: false, diskOk: true, offset: 1234, epoch: 7, markerTime: NOW - 800, applied: 99 }

/** A healthy master with two replicas. */
export const master: RedisObservation = {
  ...common,
  role: 'master',
  linkUp: false,
  replicas: [
    { ip: B, lag: 0, offset: 1234 },
    { ip: C, lag: 1, offset: 1200 },
  ],
  minReplicas: 1,
}

/** A healthy replica. */
export const replica: RedisObservation = {
  ...common,
  role: 'replica',
  follows: B,
  linkUp: true,
  replicas: [],
  minReplicas: 1,
}

const sentinel = { epoch: 7, replicas: 2, others: 2, quorum: true, tilt: false }

/** Server A's snapshot of a healthy cluster, with these overrides. */
export function healthSnapshot(
  redis: RedisObservation | undefined,
  overrides: {
    observation?: Partial<ClusterObservation>
    mine?: Partial<ServerObservation>
    top?: Partial<HealthSnapshot>
  } = {},
): HealthSnapshot {
  const masterAddress = redis?.role === 'replica' ? B : A
  const role = (server: string) => (server === masterAddress ? 'master' : 'replica')
  const mine = { ...(redis ? { redis } : {}), sentinel, ...overrides.mine }
  return {
    now: NOW,
    rounds: 12,
    roundAgeMs: 300,
    observation: {
      ageMs: 400,
      self: A,
      mine,
      reports: new Map([[A, mine]]),
      formed: true,
      activity: controllerReasons.create('said', { sentence: 'this server is a member' }),
      servers: [A, B, C].map((server) => ({
        server,
        role: role(server),
        master: masterAddress,
        status: decodeServerStatus({ status: 'ok' }),
      })),
      sentinelMaster: masterAddress,
      ...overrides.observation,
    },
    ...overrides.top,
  }
}
