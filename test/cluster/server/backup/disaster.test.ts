import { cpSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { listBackups } from '../../../../src/cluster/backup/files.ts'
import { TestCluster } from '../../../support/cluster.ts'
import { until } from '../../../support/until.ts'

const NAMES = ['ts01', 'ts02', 'ts03']

async function startCluster() {
  const cluster = new TestCluster()
  onTestFinished(() => cluster.end())
  await cluster.form()
  return cluster
}

/** Returns the interfaces of all hosts, now or at a given time. */
async function showInterfaces(cluster, name, at = undefined) {
  const around = at === undefined ? [] : ['around', new Date(at).toISOString()]
  const { out } = await cluster.netq(name, 'show', 'interfaces', ...around, 'json')
  return JSON.parse(out).link?.map(({ hostname, interface: port, mtu, state, details }) => ({
    hostname,
    port,
    mtu,
    state,
    details,
  }))
}

test('after the loss of all three disks, a restore brings back the state and `around` on every server', async () => {
  const offsite = mkdtempSync(join(tmpdir(), 'off-'))
  onTestFinished(() => rmSync(offsite, { recursive: true }))
  const lost = await startCluster()
  // Only the history of the server that makes the backups outlives this cluster.
  await lost.getServer('ts02').services.start('netq-history')
  await expect.poll(() => lost.netq('ts02', 'show', 'storage')).toMatchObject({ status: 0 })
  const expected = new Map()
  // The first backup of the history is full, the second one incremental.
  for (let run = 0; run < 2; run++) {
    await lost.load()
    await lost.drain()
    const at = Date.now()
    await until('the history has all changes', async () => {
      const then = await showInterfaces(lost, 'ts02', at)
      const now = await showInterfaces(lost, 'ts02')
      expect(then).toEqual(now)
      expected.set(at, then)
      return lost.readHistoryEnd('ts02') > at
    })
    const { out, status } = await lost.netq('ts02', 'config', 'ts', 'backup')
    expect(out).toContain('Backed up the history to ')
    expect(status).toBe(0)
  }
  const [first, second] = expected.values()
  expect(first.length).toBeGreaterThan(0)
  expect(first).not.toEqual(second)
  const listing = JSON.parse((await lost.netq('ts02', 'config', 'ts', 'show', 'backups', 'json')).out)
  expect(listing.history.until * 1000).toBeGreaterThan(Math.max(...expected.keys()))
  const { paths } = lost.getServer('ts02')
  const [{ name }] = listBackups(paths)
  cpSync(paths.backup, join(offsite, 'var/log/backup'), { recursive: true })
  cpSync(paths.olderBackups, join(offsite, 'var/backup'), { recursive: true })
  await lost.end()

  const cluster = await startCluster()
  await cluster.startHistory()
  const { out, status } = await cluster.netq(
    'ts03',
    'config',
    'ts',
    'restore',
    join(offsite, 'var/log/backup', name),
    'yes',
  )
  process.stdout.write(out)
  expect(out).toMatch(/^History from \S+ to \S+ is in /m)
  expect(status).toBe(0)
  for (const server of NAMES) {
    await expect.poll(() => showInterfaces(cluster, server)).toEqual(second)
    for (const [at, rows] of expected)
      await expect.poll(() => showInterfaces(cluster, server, at)).toEqual(rows)
  }
})
