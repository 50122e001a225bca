import { readFileSync, writeFileSync } from 'node:fs'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { decideNextAction } from '../../../src/server/control/decide/decide.ts'
import { callAsAdmin } from '../../support/admin.ts'
import { TestCluster } from '../../support/cluster.ts'
import { A, B, C, healthy, sentinel, view } from '../../support/server/model/reports.ts'
import { until } from '../../support/until.ts'

describe('a Sentinel that watches another master than the others', () => {
  const astray = healthy(A, { [B]: { sentinel: sentinel(C) } })
  const doing = (parts: Parameters<typeof view>[1], reports = astray) =>
    decideNextAction(view(reports(B), parts)).action.do
  test('is given time to hear of the right one, and then restarted, not over and over', () => {
    expect(doing({ sentinelDisagreesMs: 3000 })).toBe('nothing')
    expect(doing({ sentinelDisagreesMs: 9000 })).toBe('stop-sentinel')
    expect(doing({ sentinelDisagreesMs: 9000, sinceSentinelRestartMs: 5000 })).toBe('nothing')
  })
  test('is left alone in a failover, in TILT, and while the one that they name is no master', () => {
    const but = (parts: Parameters<typeof healthy>[1]) =>
      doing({ sentinelDisagreesMs: 9000 }, healthy(A, parts))
    expect(but({ [B]: { sentinel: sentinel(C) }, [C]: { sentinel: sentinel(A, { failover: true }) } })).toBe(
      'nothing',
    )
    expect(but({ [B]: { sentinel: sentinel(C, { tilt: true }) } })).toBe('nothing')
    expect(but({ [B]: { sentinel: sentinel(A) } })).toBe('nothing')
  })
})

describe('on a cluster', () => {
  let cluster: TestCluster
  beforeAll(async () => {
    cluster = new TestCluster()
    await cluster.form()
  })
  afterAll(() => cluster.end())

  const watched = async (name: string) => {
    const answer = await callAsAdmin(
      cluster.getServer(name),
      'sentinel',
      'SENTINEL',
      'GET-MASTER-ADDR-BY-NAME',
      'netq',
    )
    return (answer as string[])[0]
  }

  test('one that has another master in the same epoch finds back to the others', async () => {
    const [a, b, c] = cluster.addresses as [string, string, string]
    expect((await cluster.waitForAgreement(['ts01', 'ts02', 'ts03'])).master).toBe(a)
    const { services, paths } = cluster.getServer('ts03')
    await services.stop('cts-auth')
    await services.stop('sentinel')
    // What two failovers in one epoch leave behind: the same epoch, another master.
    const config = readFileSync(paths.sentinelConfig, 'utf8')
    const other = config
      .replace(`sentinel monitor netq ${a} `, `sentinel monitor netq ${b} `)
      .replace(`sentinel known-replica netq ${b} `, `sentinel known-replica netq ${a} `)
    expect(other).not.toBe(config)
    writeFileSync(paths.sentinelConfig, other)
    await services.start('sentinel')
    await until('it watches the other one', async () => (await watched('ts03')) === b)
    await services.start('cts-auth')
    const asked = cluster.addServers('ts01', [a, c, b])
    await until('it watches the right one', async () => (await watched('ts03')) === a)
    expect(await asked).toMatchObject({ status: 0 })
    expect((await cluster.waitForAgreement(['ts01', 'ts02', 'ts03'])).master).toBe(a)
  })
})
