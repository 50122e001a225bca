import type { Controller } from '../server/control/controller.ts'
import {
  clockOfMarks,
  membersOf,
  namedBySentinels,
  reportsOf,
} from '../server/control/decide/cluster-facts.ts'
import type { View } from '../server/control/decide/types.ts'
import { serverLines } from '../server/control/observe/server-status.ts'
import type { Watch } from '../server/health/loop-observer.ts'
import type { Situation } from '../server/health/types.ts'
import type { CrowdWatch } from '../server/ratelimit/connection-limiter.ts'

/** What the health endpoints and `netq config ts check` answer from: what the control loop saw last. */
export function situationOf(
  { last, rounds, roundAgeMs, gapMs }: Pick<Watch<View>, 'last' | 'rounds' | 'roundAgeMs' | 'gapMs'>,
  { doing }: Pick<Controller, 'doing'>,
  connections: CrowdWatch['figures'],
): Situation {
  const now = Date.now()
  const loop = {
    now,
    rounds,
    roundAgeMs,
    ...(gapMs === undefined ? {} : { gapMs }),
    connections,
  }
  if (!last) return loop
  const { mine, peers, self } = last.view
  const { ageMs } = last
  const policed = mine.policed ? { policed: mine.policed } : {}
  const named = mine.desired && namedBySentinels(membersOf(last.view))?.ip
  const servers = serverLines({ mine, peers, roles: new Map(), now })
  const reports = reportsOf({ mine, peers })
  const formed = mine.desired?.formed === true
  const master = formed ? servers.find(({ role }) => role === 'master')?.server : undefined
  const markNow = clockOfMarks(mine, reports.get(master ?? ''), now - ageMs) + ageMs
  return {
    ...loop,
    ...policed,
    now: markNow,
    look: { ageMs, self, mine, reports, formed, doing, servers, named },
  }
}
