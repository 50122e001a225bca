import { execFileSync } from 'node:child_process'
import { mkdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { expectSuccess } from '../../../lab/cluster/form.ts'
import { AGENTS_ADDRESS } from '../../../lab/cluster/netns.ts'
import { network, rig, useSharedNamespacedRig } from '../../support/failover-rig-hooks.ts'
import { until } from '../../support/until.ts'

useSharedNamespacedRig()

const netq = (on: string, words: string) => rig.cluster.netq(rig.getServer(on).name, ...words.split(' '))

function runNft(on: string, command: string): void {
  const [program, ...args] = [...network.inside(on), 'nft', command]
  execFileSync(program!, args)
}

/** Drops the packets that arrive at a server and match the rule. */
function dropPackets(on: string, rule: string): void {
  runNft(on, 'add table inet fault; add chain inet fault in { type filter hook input priority -300; }')
  runNft(on, `add rule inet fault in ${rule} drop`)
}

async function waitForCheck(on: string, ...texts: string[]): Promise<void> {
  await until(`the check says ${texts.join(' and ')}`, async () => {
    const { out, status } = await netq(on, 'config ts check')
    for (const text of texts) expect(out).toContain(text)
    return status === 1
  })
}

test('a failed rewrite is named, and repeated until it succeeds', async () => {
  const [a] = await rig.waitForRoles()
  const { pid } = (await rig.getServer(a).services.running('redis'))!
  await rig.redis(a, 'CONFIG', 'SET', 'rdb-key-save-delay', '5000000')
  await rig.redis(a, 'BGREWRITEAOF')
  await rig.redis(a, 'CONFIG', 'SET', 'rdb-key-save-delay', '0')
  process.kill(Number(readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8')), 'SIGKILL')
  await until('cts-auth repeats the rewrite', () =>
    readFileSync(rig.getServer(a).paths.logs['cts-auth'], 'utf8').includes(
      'the last rewrite of the append-only file failed',
    ),
  )
  await rig.waitUntilHealthy()
  expect(await rig.info(a, 'persistence', 'aof_last_bgrewrite_status')).toBe('ok')
})

test('a replica whose full syncs fail backs off, and returns by itself', async () => {
  const [a, , c] = await rig.waitForRoles()
  // Redis cannot move the received file into place.
  const obstacle = join(rig.getServer(c).paths.redisData, 'dump.rdb')
  rmSync(obstacle, { force: true })
  mkdirSync(obstacle)
  await rig.getServer(c).services.stop('redis')
  await until('replication is paused', async () =>
    (await rig.redis(c, 'CONFIG', 'GET', 'masteruser')).includes('paused'),
  )
  await until('the master rejects an attempt before it forks', async () =>
    (await rig.redis(a, 'ACL', 'LOG')).includes('netq-sync-paused'),
  )
  await waitForCheck(a, `${c}: `, 'sync')
  rmSync(obstacle, { recursive: true })
  expect(await rig.waitUntilHealthy()).toBe(a)
})

test('a server that only the agents cannot reach fails check cluster, and nothing else', async () => {
  const [a, b] = await rig.waitForRoles()
  await rig.load({ kind: 'agent', count: 2 })
  for (const blocked of [b, a]) {
    dropPackets(blocked, `ip saddr ${AGENTS_ADDRESS}`)
    await until(`check cluster names ${blocked}`, async () => {
      expect((await netq(a, 'check cluster')).out).toMatch(new RegExp(`${blocked} +cannot be reached by`))
      return true
    })
    expect((await netq(b, 'config ts check')).out).toMatch(`in order: ${a} is the master`)
    runNft(blocked, 'delete table inet fault')
  }
})

test('a closed port is named, and the reachable replica takes over with a setting that only the other had', async () => {
  const [a, b, c] = await rig.waitForRoles()
  const load = await rig.load({ kind: 'agent', count: 2 })
  dropPackets(b, `ip saddr != ${b} tcp dport 6379`)
  await waitForCheck(a, `${b}: blocked from ${a} on port`, `from ${c} on port`, '6379')
  dropPackets(c, `ip saddr ${a} tcp sport 6379`)
  await expectSuccess(netq(a, 'add api-token late'))
  await rig.getServer(a).kill()
  await rig.waitForPromotion(c)
  await rig.load({ kind: 'agent', count: 2 })
  expect((await netq(c, 'show api-token')).out).toContain('late')
  for (const ip of [b, c]) runNft(ip, 'delete table inet fault')
  await rig.getServer(a).start()
  expect(await rig.waitUntilHealthy()).toBe(c)
  await rig.expectNothingLost(load)
})
