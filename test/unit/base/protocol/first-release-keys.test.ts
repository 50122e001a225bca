import { expect, it } from 'vitest'
import { toFailoverHistoryJson } from '../../../../src/cluster/control/observe/failover-history.ts'
import { toServerDetailJson } from '../../../../src/cluster/control/observe/server-detail.ts'
import { buildServerStatusRows } from '../../../../src/cluster/control/observe/server-status-table.ts'
import { toRedactedOverview } from '../../../../src/notifier/config-overview.ts'
import { agent, FakeReader, NOW, show } from '../../../support/query/fake-reader.ts'
import { A, asMaster, B, member, sentinel } from '../../../support/server/model/reports.ts'

/* The JSON keys of build f0105f5 keep their types and units alongside the keys that superseded them. */

it('show agents has skew, in seconds', async () => {
  const store = new FakeReader([agent('leaf01', { skew: -1500 })])
  const { body } = await show({ question: 'agents', args: { json: true } }, store, NOW)
  expect(JSON.parse(body).agents).toMatchObject([{ skew: -1.5, skewSeconds: -1.5 }])
})

it('show history has gap, in milliseconds, and omits it where it is unknown', () => {
  const change = { time: NOW, from: A, to: B, why: 'failover', epoch: 2, resent: 0 }
  const { changes } = toFailoverHistoryJson([
    { ...change, gap: 380, exact: true, stopped: false },
    { ...change, gap: 9000, exact: false, stopped: true },
    change,
  ]) as { changes: object[] }
  expect(changes[0]).toMatchObject({ gap: 380, gapSeconds: 0.38 })
  expect(changes[1]).toMatchObject({ gap: 9000, stopSeconds: 9 })
  expect(changes[2]).not.toHaveProperty('gap')
})

it('show server <ip> has noQuorumMs, the lag of replicas in seconds, and newer', () => {
  const report = member(A, {
    redis: asMaster({ replicas: [{ ip: B, lag: 2, offset: 10 }] }),
    sentinel: sentinel(A, { noQuorumMs: 700 }),
  })
  const newer = { clusterId: 'cluster', generation: 2, order: [A] }
  const [line] = buildServerStatusRows({ mine: report, peers: new Map(), roles: new Map(), now: NOW })
  expect(toServerDetailJson(line!, { report, newer })).toMatchObject({
    newer,
    report: {
      redis: { replicas: [{ lag: 2, lagSeconds: 2 }] },
      sentinel: { noQuorumMs: 700, noQuorumSeconds: 0.7 },
    },
  })
})

it('show notifier repeats the configuration errors in status, if there is a status', () => {
  const mistakes = ['netq.yml, line 3: unknown key']
  const settings = { logLevel: 'info', integrations: [], filters: [], silences: [] } as const
  const shown = { running: true, master: true, settings, behind: {}, mistakes }
  const status = { pid: 7, updated: NOW, sends: true, lanes: {} }
  expect(toRedactedOverview({ ...shown, status })).toMatchObject({ mistakes, status: { mistakes } })
  expect(toRedactedOverview({ ...shown, status: undefined })).toMatchObject({ mistakes, status: undefined })
})
