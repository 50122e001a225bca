import { readFileSync, writeFileSync } from 'node:fs'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { decideNextAction } from '../../../src/cluster/control/decide/decide.ts'
import { callAsAdmin } from '../../support/admin.ts'
import { TestCluster } from '../../support/cluster.ts'
import { A, B, C, healthy, sentinel, view } from '../../support/server/model/reports.ts'
import { until } from '../../support/until.ts'

describe('a Sentinel that monitors a different master than the others', () => {
  const disagreeing = healthy(A, { [B]: { sentinel: sentinel(C) } })
  const decide = (overrides: Parameters<typeof view>[1], reports = disagreeing) =>
    decideNextAction(view(reports(B), overrides)).action.do
  test('is restarted after a grace period, at a limited rate', () => {
    expect(decide({ sentinelDisagreesMs: 3000 })).toBe('nothing')
    expect(decide({ sentinelDisagreesMs: 9000 })).toBe('stop-sentinel')
    expect(decide({ sentinelDisagreesMs: 9000, sinceSentinelRestartMs: 5000 })).toBe('nothing')
  })
  test('is left alone during a failover, in TILT mode, and while it agrees with the others', () => {
    const decideWith = (overrides: Parameters<typeof healthy>[1]) =>
      decide({ sentinelDisagreesMs: 9000 }, healthy(A, overrides))
    expect(
      decideWith({ [B]: { sentinel: sentinel(C) }, [C]: { sentinel: sentinel(A, { failover: true }) } }),
    ).toBe('nothing')
    expect(decideWith({ [B]: { sentinel: sentinel(C, { tilt: true }) } })).toBe('nothing')
    expect(decideWith({ [B]: { sentinel: sentinel(A) } })).toBe('nothing')
  })
})

describe('in a running cluster', () => {
  let cluster: TestCluster
  beforeAll(async () => {
    cluster = new TestCluster()
    await cluster.form()
  })
  afterAll(() => cluster.end())

  const readMonitoredMaster = async (name: string) => {
    const reply = await callAsAdmin(
      cluster.getServer(name),
      'sentinel',
      'SENTINEL',
      'GET-MASTER-ADDR-BY-NAME',
      'netq',
    )
    return (reply as string[])[0]
  }

  test('a Sentinel with a different master in the same epoch converges with the others', async () => {
    const [a, b, c] = cluster.addresses as [string, string, string]
    expect((await cluster.waitForAgreement(['ts01', 'ts02', 'ts03'])).master).toBe(a)
    const { services, paths } = cluster.getServer('ts03')
    await services.stop('cts-auth')
    await services.stop('sentinel')
    // Reproduce the result of two failovers in one epoch.
    const config = readFileSync(paths.sentinelConfig, 'utf8')
    const other = config
      .replace(`sentinel monitor netq ${a} `, `sentinel monitor netq ${b} `)
      .replace(`sentinel known-replica netq ${b} `, `sentinel known-replica netq ${a} `)
    expect(other).not.toBe(config)
    writeFileSync(paths.sentinelConfig, other)
    await services.start('sentinel')
    await until('it monitors the wrong master', async () => (await readMonitoredMaster('ts03')) === b)
    await services.start('cts-auth')
    const change = cluster.addServers('ts01', [a, c, b])
    await until('it monitors the right master', async () => (await readMonitoredMaster('ts03')) === a)
    expect(await change).toMatchObject({ status: 0 })
    expect((await cluster.waitForAgreement(['ts01', 'ts02', 'ts03'])).master).toBe(a)
  })
})
