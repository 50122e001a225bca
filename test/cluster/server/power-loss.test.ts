import { mkdtempSync, readFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { LabCluster } from '../../../lab/cluster/cluster.ts'
import { UnsyncedTails } from '../../../lab/faults/testbed/unsynced-tails.ts'
import { readSecrets } from '../../../src/base/config/secrets.ts'
import { resolvePaths } from '../../../src/base/platform/paths.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import { freshAddresses } from '../../support/addresses.ts'
import { FailoverRig } from '../../support/failover-rig.ts'
import { until } from '../../support/until.ts'

const programs = join(import.meta.dirname, '../../../dist')
/** Longer than an agent's trim interval and than Redis' sync interval. */
const SYNC_STALL_MS = 2200

test('loses no acknowledged change or setting when all servers lose their unsynced writes', async () => {
  const folder = mkdtempSync(join(tmpdir(), 't-'))
  const tails = new UnsyncedTails(folder, programs)
  const environment = (address: string) => tails.environment(address)
  const cluster = new LabCluster(folder, freshAddresses(), join(programs, 'netq.cjs'), () => [], environment)
  const rig = new FailoverRig(folder, cluster)
  onTestFinished(() => rig.stop())
  await rig.form()
  const agents = await rig.load({ kind: 'agent', count: 2 })
  // The control forgets a batch as soon as both replicas have it in memory.
  const control = await rig.load({ kind: 'plain', count: 1, replicas: 2 })
  const [first] = rig.addresses
  const keys = buildStoreKeys(readSecrets(rig.getServer(first).paths)!.prefix)
  await until('the master reports a marker as on all disks', async () => {
    return /^\d+ [1-9]/.test(await rig.redis(first, 'HGET', keys.cluster, 'flushed'))
  })

  expect((await cluster.netq('ts02', 'add', 'api-token', 'last')).status).toBe(0)
  for (const ip of rig.addresses) await rig.pause(ip, 'cts-auth')
  const stalledUntil = Date.now() + SYNC_STALL_MS
  await until('changes are acknowledged while nothing is synced', () =>
    agents.acknowledgedSince(stalledUntil),
  )
  await Promise.all(cluster.servers.map((server) => server.kill()))
  const lostBytes = cluster.servers.map((server, i) => tails.cut(server, [1, 0.937, 0.871][i]!))
  expect(Math.min(...lostBytes)).toBeGreaterThan(0)

  await Promise.all(cluster.servers.map((server) => server.start()))
  const master = rig.getServer(await rig.waitUntilHealthy())
  await rig.expectNothingLost(agents)
  expect((await cluster.netq(master.name, 'show', 'api-token')).out).toContain('last')
  await control.quiet()
  expect((await control.check(master)).lost).toBeGreaterThan(0)
  await until('the agent has emptied its spool', () => {
    return (
      JSON.parse(readFileSync(resolvePaths(join(folder, 'load', 'agent1')).agentStatus, 'utf8'))
        .spooledBatches === 0
    )
  })
})
