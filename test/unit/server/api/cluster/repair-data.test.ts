import { expect, test } from 'vitest'
import type { OwedData } from '../../../../../src/contracts/cluster/data-version.ts'
import { progressSteps } from '../../../../../src/contracts/messages/progress.ts'
import { repairDamagedData } from '../../../../../src/server/api/cluster/repair-data.ts'
import { A, B, C, member, redis, view } from '../../../../support/server/model/reports.ts'

/** Runs the command on fake servers: A and B have given up their data, and C is gone. */
async function repairWithoutThird(owed: OwedData) {
  const emptied = (ip: string) => member(ip, { owed, redis: redis({ epoch: 0, marker: 0, clusterId: '' }) })
  const { mine, peers } = view([emptied(A), emptied(B)], { away: [C] })
  const repaired: string[] = []
  const lines: string[] = []
  const deps = {
    self: A,
    state: { desired: mine.desired },
    controller: { report: async () => mine, pollPeers: async () => peers },
    acceptDataLoss: async () => void repaired.push(A),
    peers: { acceptDataLoss: async (ip: string) => void repaired.push(ip) },
  }
  const status = await repairDamagedData(deps as never, true, (step) =>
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
