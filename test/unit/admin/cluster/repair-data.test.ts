import { expect, test } from 'vitest'
import { repairDamagedData } from '../../../../src/admin/cluster/repair-data.ts'
import type { OwedData } from '../../../../src/protocol/cluster/data-version.ts'
import type { ServerReport } from '../../../../src/protocol/cluster/server-report.ts'
import { progressSteps } from '../../../../src/protocol/messages/progress.ts'
import { A, B, C, member, redis, view } from '../../../support/server/model/reports.ts'

/** Runs the command on fake servers: A and B have given up their data, and C is gone. */
function repairWithoutThird(owed: OwedData) {
  const emptied = (ip: string) => member(ip, { owed, redis: redis({ epoch: 0, marker: 0, clusterId: '' }) })
  return repair([emptied(A), emptied(B)], true)
}

async function repair(reports: [ServerReport, ServerReport], isConfirmed: boolean) {
  const { mine, peers } = view(reports, { away: [C] })
  const repaired: string[] = []
  const lines: string[] = []
  const deps = {
    self: A,
    state: { desired: mine.desired },
    controller: { report: async () => mine, pollPeers: async () => peers },
    acceptDataLoss: async () => void repaired.push(A),
    peers: { acceptDataLoss: async (ip: string) => void repaired.push(ip) },
  }
  const status = await repairDamagedData(deps as never, isConfirmed, (step) =>
    lines.push(progressSteps.format(step)),
  )
  return { status, repaired, out: lines.join('\n') }
}

test('the plan counts the archives of servers that have given up their data', async () => {
  expect(await repairWithoutThird({ epoch: 2, marker: 50, intactUntil: Date.UTC(2026, 0, 2) })).toEqual({
    status: 0,
    repaired: [A, B],
    out: expect.stringContaining('The store goes back to 2026-01-0'),
  })
})

test('without any data, the command names the server that an election needs, and changes nothing', async () => {
  expect(await repairWithoutThird({ epoch: 2, marker: 50 })).toEqual({
    status: 1,
    repaired: [],
    out: expect.stringContaining(`Start or reinstall ${C}`),
  })
})

test('before it asks, the command says how far back the store goes', async () => {
  const damaged = (ip: string, ageMs: number) =>
    member(ip, { damage: { file: 'increment', intactUntil: Date.now() - ageMs } })
  expect(await repair([damaged(A, 86_400_000), damaged(B, 7_200_000)], false)).toMatchObject({
    repaired: [],
    out: expect.stringMatching(/The store goes back to \S+, which is 2h:0m:\d+s ago/),
  })
})

test('nothing is given up while a server only lacks a permission', async () => {
  const denied = { path: '/base', owner: 'root', mode: '600', user: 'netq-redis', remedy: 'chown it' }
  const damage = { file: 'increment', intactUntil: 1 }
  expect(await repair([member(A, { damage }), member(B, { denied })], true)).toEqual({
    status: 1,
    repaired: [],
    out: expect.stringMatching(/belongs to root .* chown it.*Nothing was changed/s),
  })
})
