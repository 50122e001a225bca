import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { expect, test } from 'vitest'
import { REPLICA_USER, SENTINEL_MASTER_NAME, SENTINEL_USER } from '../../../src/store/client/constants.ts'
import { rig, useSharedRig } from '../../support/failover-rig-hooks.ts'
import { until } from '../../support/until.ts'

useSharedRig()

/** Returns a Sentinel's INFO section, with its master and its replica and Sentinel counts. */
const readSentinelInfo = (address: string) => rig.sentinel(address, 'INFO', 'sentinel')

/** Parses alternating name and value lines. */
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

test('a Sentinel that missed a master change does not bring the old master back', async () => {
  const [a, b, c] = await rig.waitForRoles()
  const load = await rig.load({ kind: 'agent', count: 3 })
  await rig.getServer(c).services.stop('cts-auth')
  await rig.getServer(c).services.stop('sentinel')
  const change = rig.add('ts01', [b, a, c])
  await until('the others name the new master', async () => {
    return (await rig.getSentinelMaster(a)) === b && (await rig.getSentinelMaster(b)) === b
  })
  // Start it with its old configuration, as after a reboot.
  await rig.getServer(c).services.start('sentinel')
  await until('it has learned of the change', async () => (await rig.getSentinelMaster(c)) === b)
  await rig.getServer(c).start()
  expect(await rig.waitUntilHealthy()).toBe(b)
  expect((await change).status).toBe(0)
  expect(rig.sentinelLogs()).not.toMatch(/[-+]reset-master|-monitor/)
  await rig.expectNothingLost(load)
})

test('Sentinel keeps its default ping periods, and five consecutive failovers each find a replica', async () => {
  for (const address of rig.addresses) {
    const periods = pairs(await rig.sentinel(address, 'SENTINEL', 'DEBUG'))
    expect(periods.get('PING-PERIOD')).toBe('1000')
    expect(periods.get('ASK-PERIOD')).toBe('1000')
  }
  const load = await rig.load({ kind: 'agent', count: 3 })
  const countAborts = () => rig.sentinelLogs().match(/-failover-abort-no-good-slave/g)?.length ?? 0
  const abortsBefore = countAborts()
  for (let i = 0; i < 5; i++) {
    const master = await rig.waitUntilHealthy()
    await rig.getServer(master).services.kill('redis')
    await until('another is the master', async () => (await rig.waitUntilHealthy()) !== master)
  }
  expect(countAborts()).toBe(abortsBefore)
  await expectNothingDenied()
  await rig.expectNothingLost(load)
})

test('phantom Sentinels are logged and forgotten, and a failover still reaches a majority', async () => {
  const [a, b, c] = await rig.waitForRoles()
  const load = await rig.load({ kind: 'agent', count: 3 })
  for (const [i, ip] of [b, c].entries()) {
    const ghost = `${a.replace(/\.\d+$/, `.20${i}`)},26379,${String(i).repeat(40)},0,${SENTINEL_MASTER_NAME},${a},6379,0`
    await rig.redis(ip, 'PUBLISH', '__sentinel__:hello', ghost)
  }
  // The status shows this only briefly, so check the log.
  const readLog = (address: string) => readFileSync(rig.getServer(address).paths.logs['cts-auth'], 'utf8')
  await until('the phantom Sentinels are logged and forgotten', async () => {
    const named = rig.addresses.some((ip) =>
      /restarting Sentinel: it still tracks removed servers? \S+/.test(readLog(ip)),
    )
    const known = await Promise.all(rig.addresses.map(readSentinelInfo))
    return named && known.every((info) => /,sentinels=3\b/.test(info))
  })
  await rig.waitUntilHealthy()
  await rig.getServer(a).kill()
  await rig.waitForPromotion(b, c)
  await rig.getServer(a).start()
  await rig.waitUntilHealthy()
  await rig.expectNothingLost(load)
})

test('a manual SENTINEL RESET while the master is down does not break the cluster', async () => {
  const [a, b, c] = await rig.waitForRoles()
  const load = await rig.load({ kind: 'agent', count: 3 })
  await rig.getServer(a).kill()
  await Promise.all([b, c].map((ip) => rig.sentinel(ip, 'SENTINEL', 'RESET', SENTINEL_MASTER_NAME)))
  await rig.waitForPromotion(b, c)
  await rig.getServer(a).start()
  await rig.waitUntilHealthy()
  await rig.expectNothingLost(load)
})

test('frozen Sentinels show TILT, and a lost master is still replaced', async () => {
  const [a, b, c] = await rig.waitForRoles()
  const load = await rig.load({ kind: 'agent', count: 3 })
  for (const ip of [b, c]) await rig.pause(ip, 'sentinel')
  const frozen = Date.now()
  await until('the pause is long enough for TILT', () => Date.now() - frozen > 3000)
  for (const ip of [b, c]) await rig.resume(ip, 'sentinel')
  await until('both show TILT', async () => {
    const lines = await rig.showServers('ts01')
    return [b, c].every((ip) => lines.some((line) => line.startsWith(`${ip} `) && line.endsWith(' tilt')))
  })
  await rig.getServer(a).kill()
  await rig.waitForPromotion(b, c)
  await rig.getServer(a).start()
  await rig.waitUntilHealthy()
  await rig.expectNothingLost(load)
})

test('a failed configuration rewrite does not bring an old master back as master', async () => {
  const [a, b, c] = await rig.waitForRoles()
  const load = await rig.load({ kind: 'agent', count: 3 })
  const asMaster = readFileSync(rig.getServer(a).paths.redisConfig, 'utf8').replace(/^replicaof .*$/m, '')
  // Without the directory, Redis and Sentinel cannot rewrite their configuration on any server.
  for (const { paths } of rig.cluster.servers) rmSync(dirname(paths.redisConfig), { recursive: true })
  await rig.getServer(a).kill()
  const master = await rig.waitForPromotion(b, c)
  mkdirSync(dirname(rig.getServer(a).paths.redisConfig))
  writeFileSync(rig.getServer(a).paths.redisConfig, asMaster)
  writeFileSync(rig.getServer(a).paths.sentinelConfig, 'sentinel monitor netq 127.0.0.1 1 half a li')
  await rig.getServer(a).start()
  expect(await rig.waitUntilHealthy()).toBe(master)
  await rig.expectNothingLost(load)
})
