import { expect, test } from 'vitest'
import { REPLICA_USER, SENTINEL_MASTER_NAME, SENTINEL_USER } from '../../../src/store/client/constants.ts'
import { rig, useSharedRig } from '../../support/failover-rig-hooks.ts'
import { until } from '../../support/until.ts'

useSharedRig()

/** Parses redis-cli's alternating name and value lines. */
function pairs(text: string): Map<string, string> {
  const lines = text.split('\n')
  return new Map(lines.flatMap((name, i) => (i % 2 === 0 ? [[name, lines[i + 1] ?? '']] : [])))
}

/** Checks the ACL logs for denied Sentinel and replica commands. */
async function expectNothingDenied(): Promise<void> {
  for (const address of rig.addresses) {
    for (const denied of [await rig.redis(address, 'ACL', 'LOG'), await rig.sentinel(address, 'ACL', 'LOG')])
      for (const user of [SENTINEL_USER, REPLICA_USER]) expect(denied).not.toContain(user)
  }
}

test('every server requires a replica for writes, and the lag check is not disabled', async () => {
  for (const address of rig.addresses) {
    const lag = pairs(await rig.redis(address, 'CONFIG', 'GET', 'min-replicas-max-lag'))
    expect(Number(lag.get('min-replicas-max-lag'))).toBeGreaterThan(0)
    const replicas = pairs(await rig.redis(address, 'CONFIG', 'GET', 'min-replicas-to-write'))
    expect(replicas.get('min-replicas-to-write')).toBe('1')
  }
})

test('the restricted Sentinel and replica users are never denied a command', async () => {
  for (const address of rig.addresses) {
    await until('every Sentinel hears the others', async () => {
      const text = await rig.sentinel(address, 'SENTINEL', 'SENTINELS', SENTINEL_MASTER_NAME)
      const ages = [...text.matchAll(/^last-hello-message\n(\d+)$/gm)].map(([, age]) => Number(age))
      return ages.length === 2 && ages.every((age) => age < 4000)
    })
  }
  await expectNothingDenied()
})

test('servers that share a machine announce their own addresses', async () => {
  const [a, b, c] = rig.addresses
  const online = await rig.redis(a, 'INFO', 'replication')
  expect([...online.matchAll(/^slave\d+:ip=([^,]+)/gm)].map(([, ip]) => ip).sort()).toEqual([b, c])
  for (const address of rig.addresses) {
    const replicas = await rig.sentinel(address, 'SENTINEL', 'REPLICAS', SENTINEL_MASTER_NAME)
    expect([...replicas.matchAll(/^ip\n(.*)$/gm)].map(([, ip]) => ip).sort()).toEqual([b, c])
    const sentinels = await rig.sentinel(address, 'SENTINEL', 'SENTINELS', SENTINEL_MASTER_NAME)
    const others = rig.addresses.filter((ip) => ip !== address)
    expect([...sentinels.matchAll(/^ip\n(.*)$/gm)].map(([, ip]) => ip).sort()).toEqual(others)
  }
})

test('Sentinel keeps its default ping periods, and five consecutive failovers each find a replica', async () => {
  for (const address of rig.addresses) {
    const periods = pairs(await rig.sentinel(address, 'SENTINEL', 'DEBUG'))
    expect(periods.get('PING-PERIOD')).toBe('1000')
    expect(periods.get('ASK-PERIOD')).toBe('1000')
  }
  const load = await rig.load({ kind: 'agent', count: 3 })
  for (let i = 0; i < 5; i++) {
    const master = await rig.waitUntilHealthy()
    await rig.getServer(master).services.kill('redis')
    await until('another is the master', async () => (await rig.waitUntilHealthy()) !== master)
  }
  expect(rig.sentinelLogs()).not.toMatch(/-failover-abort-no-good-slave/)
  await expectNothingDenied()
  await rig.expectNothingLost(load)
})
