import { expect, test } from 'vitest'
import { findNonConvergenceReason } from '../../../../src/admin/core/convergence.ts'
import type { ServerReport } from '../../../../src/protocol/cluster/server-report.ts'
import { controllerReasons } from '../../../../src/protocol/messages/controller-reasons.ts'
import { configuredServer } from '../../../support/server/model/reports.ts'

const order = ['10.0.0.5', '10.0.0.6', '10.0.0.7'] as const
const [a, b, c] = order

/** Builds the reports of three healthy servers, the first as master, with per-server overrides. */
function buildReports(changes: Partial<Record<string, (report: ServerReport) => ServerReport>> = {}) {
  return order.map((ip) => {
    const base = configuredServer(ip, order)
    const sentinel = {
      ...base.sentinel!,
      master: a,
      others: 2,
      replicas: 2,
      knows: order.filter((item) => item !== ip),
    }
    const role =
      ip === a
        ? { role: 'master' as const, minReplicas: 1 }
        : { role: 'replica' as const, follows: a, linkUp: true }
    const report: ServerReport = {
      ...base,
      desired: { order, clusterId: 'x', generation: 1, formed: true },
      redis: { ...base.redis!, ...role },
      sentinel: { ...sentinel, quorum: true },
    }
    return changes[ip]?.(report) ?? report
  })
}
const describeGap = (reports: readonly ServerReport[], absent: readonly string[] = []) => {
  const gap = findNonConvergenceReason(reports, order, absent)
  return gap && controllerReasons.format(gap)
}

test('a healthy cluster has converged, even without a server that is known to be absent', () => {
  expect(describeGap(buildReports())).toBeUndefined()
  expect(describeGap(buildReports().slice(0, 2), [c])).toBeUndefined()
  expect(describeGap(buildReports().slice(0, 2))).toBe(
    `${c} has not joined the cluster yet, or is not responding`,
  )
})

test.each<[string, string, (report: ServerReport) => ServerReport]>([
  ['no master has been elected yet', a, (r) => ({ ...r, redis: { ...r.redis!, role: 'replica' } })],
  [
    `${a} has not applied the master configuration yet`,
    a,
    (r) => ({ ...r, redis: { ...r.redis!, minReplicas: 0 } }),
  ],
  [
    `${b} has not received the server list yet`,
    b,
    (r) => ({ ...r, desired: { ...r.desired!, order: [b, a, c] } }),
  ],
  [`${b} is not replicating from ${a} yet`, b, (r) => ({ ...r, redis: { ...r.redis!, linkUp: false } })],
  [`the Sentinel on ${c} still monitors ${b}`, c, (r) => ({ ...r, sentinel: { ...r.sentinel!, master: b } })],
  [
    `the Sentinel on ${c} sees 1 other Sentinel and 2 replicas`,
    c,
    (r) => ({ ...r, sentinel: { ...r.sentinel!, others: 1 } }),
  ],
  [
    `the Sentinel on ${c} sees 2 other Sentinels and 2 replicas, and still tracks 10.0.0.8 (removed)`,
    c,
    (r) => ({ ...r, sentinel: { ...r.sentinel!, knows: [a, b, '10.0.0.8'] } }),
  ],
  [
    `the Sentinel on ${b} has no quorum yet`,
    b,
    (r) => ({ ...r, sentinel: { ...r.sentinel!, quorum: false } }),
  ],
  [`the Sentinel on ${b} is not responding yet`, b, ({ sentinel: _, ...rest }) => rest],
])('reports the gap: %s', (message, ip, change) => {
  expect(describeGap(buildReports({ [ip]: change }))).toBe(message)
})
