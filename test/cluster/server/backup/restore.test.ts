import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { openAdminConnection } from '../../../../lab/cluster/admin-connection.ts'
import type { LabServer } from '../../../../lab/cluster/server.ts'
import { readSecrets } from '../../../../src/base/config/secrets.ts'
import { replaceFile } from '../../../../src/base/platform/files.ts'
import { listBackups, listPreRestoreCopies } from '../../../../src/cluster/backup/files.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { callAsAdmin } from '../../../support/admin.ts'
import { RecordingAgents, runOn } from '../../../support/backups.ts'
import { atBreakpoint, enableBreakpoints } from '../../../support/breakpoint.ts'
import { TestCluster } from '../../../support/cluster.ts'
import { sample } from '../../../support/thorough.ts'
import { prepareKill, whenReplyMatches } from '../../../support/triggers.ts'
import { until } from '../../../support/until.ts'

let cluster: TestCluster
let agents: RecordingAgents
enableBreakpoints()
beforeEach(async () => {
  cluster = new TestCluster()
  agents = new RecordingAgents()
  await cluster.form()
  agents.start(cluster.folder, cluster.addresses)
  await waitForMoreChanges(60)
})
afterEach(async () => {
  await agents.stop()
  await cluster.end()
})

const three = ['ts01', 'ts02', 'ts03'] as const
const at = (address: string) => cluster.servers.find((server) => server.address === address)!

/** Waits until this many more changes are acknowledged. */
function waitForMoreChanges(changes: number): Promise<void> {
  const before = agents.acknowledged()
  return until('changes are acknowledged', () => agents.acknowledged() >= before + changes)
}

/** Creates a backup on a server, then lets the agents write more. @returns the backup's name */
async function backupOn(server: LabServer): Promise<string> {
  await until('its store has all agents', async () => {
    return [...(await agents.readAppliedSeqs(server)).values()].every((seq) => seq > 0)
  })
  const { err, status } = await runOn(server, 'cts-backup')
  expect(err).toMatch(
    /INFO: created appendonly\.aof_(master|replica)_.*, 3 agents, .*; verified by loading it and comparing it with the store\n$/,
  )
  expect(status).toBe(0)
  const [created] = listBackups(server.paths)
  await waitForMoreChanges(80)
  return created!.name
}

/** Returns the name of the last restored backup according to a server, if any. */
async function restoredOn(name: string): Promise<string | undefined> {
  const { out } = await cluster.netq(name, 'config', 'ts', 'show', 'backups', 'json')
  return (JSON.parse(out) as { restored: { name: string } | null }).restored?.name
}

const restore = (on: string, ...argv: string[]) => cluster.netq(on, 'config', 'ts', 'restore', ...argv)

describe('a restore under load', () => {
  test('restores the backup, after which agents resend their spools without duplicates', async () => {
    const [ts01, ts02, ts03] = cluster.servers as [LabServer, LabServer, LabServer]
    const whole = await agents.readAppliedSeqs(ts02)
    const name = await backupOn(ts02)
    const unconfirmed = await restore('ts02', name)
    expect(unconfirmed.out).toMatch(
      /The backup is valid: it was taken \d+s ago and contains 3 agents and \d+ batches\.\n/,
    )
    expect(unconfirmed.err).toBe(
      'Nothing was changed. To confirm, run the command again with `yes` at the end.\n',
    )
    expect(await restoredOn('ts01')).toBeUndefined()
    const { out, status } = await restore('ts02', name, 'yes')
    expect(out).toMatch(new RegExp(`Restored ${name} on ${cluster.addresses.join(', ')}\\.\n$`))
    expect(status).toBe(0)
    await waitForMoreChanges(100)
    agents.pause()
    await agents.waitForAcks()
    for (const server of [ts01, ts02, ts03]) {
      await until(
        'all batches are applied',
        async () => (await agents.findViolations(server, whole)).length === 0,
      )
      expect(await restoredOn(server.name)).toBe(name)
      expect(listPreRestoreCopies(server.paths).map(({ role }) => role)).toEqual([
        server === ts01 ? 'master' : 'replica',
      ])
    }
    // The safety copy is a regular backup, so it can undo the restore.
    const [before] = listPreRestoreCopies(ts02.paths)
    expect(await restore('ts02', before!.path, 'yes')).toMatchObject({ status: 0 })
    // Agents resend the acknowledged batches that the restore removed, or report them as lost.
    await until('all batches are applied again', async () => {
      expect(await agents.findViolations(ts01, await agents.readAppliedSeqs(ts01))).toEqual([])
      return true
    })
    expect(await restoredOn('ts03')).toBe(basename(before!.path))

    replaceFile(ts03.paths.netqConfig, 'netq-backup: {on: master}\n')
    expect(await runOn(ts03, 'cts-backup')).toMatchObject({
      status: 1,
      err: expect.stringContaining('backup skipped: this server is a replica'),
    })
  })
})

describe('a restore whose safety copy fails verification', () => {
  test('is rejected, and the current data is kept', async () => {
    const [, ts02, ts03] = cluster.servers
    const name = await backupOn(ts02)
    // Redis has the right data in memory but a corrupt file on disk.
    const directory = join(ts03.paths.redisData, 'appendonlydir')
    const base = join(
      directory,
      readdirSync(directory).findLast((file) => file.endsWith('.base.rdb')),
    )
    // Redis cannot write a new manifest, so no rewrite repairs the file.
    mkdirSync(join(directory, 'temp-appendonly.aof.manifest'))
    writeFileSync(base, readFileSync(base).fill('?', 40))
    const appliedBefore = await agents.readAppliedSeqs(ts02)
    const { out, status } = await restore('ts02', name, 'yes')
    expect(out).toMatch(
      new RegExp(
        `${ts03.address} could not archive its current data: .* cannot be loaded.*Nothing was changed`,
      ),
    )
    expect(status).toBe(1)
    expect(await restoredOn('ts01')).toBeUndefined()
    expect(listPreRestoreCopies(ts03.paths)).toEqual([])
    await waitForMoreChanges(30)
    agents.pause()
    await agents.waitForAcks()
    expect(await agents.findViolations(cluster.getServer('ts01'), appliedBefore)).toEqual([])
  })
})

describe('an interrupted restore', () => {
  /**
   * Victim, service, the server whose log is watched, and the trigger. Servers: t runs the command, m is the
   * master, r is the other replica.
   */
  const steps = [
    ['m', 'cts-auth', 'm', /fence: /],
    ['r', 'cts-auth', 'r', /save-safety-copy: /],
    ['t', 'cts-auth', 'm', /restore: /],
    ['m', 'cts-auth', 'm', /restore: /],
    ['m', 'redis', 'm', /fence: /],
    ['m', 'redis', 'm', /restore: /],
  ] as const

  // test/unit/cluster/control/interruptions.test.ts interrupts every step. All six take four and a half
  // minutes on a busy machine.
  test('ends in the new state, or in the old one with a message, and the agents continue', {
    timeout: 600_000,
  }, async () => {
    let { master } = await cluster.waitForAgreement(three)
    const selected = sample('interrupted restores', steps, 3, (step) => step.join(' '))
    for (const [who, service, on, pattern] of selected) {
      const [typed, other] = cluster.servers.filter(({ address }) => address !== master)
      const by = { m: at(master), t: typed!, r: other! }
      const before = await restoredOn(typed!.name)
      const name = await backupOn(typed!)
      const killed = atBreakpoint(by[on], pattern, await prepareKill(by[who], service))
      const result = restore(typed!.name, name, 'yes')
      await killed
      if (service === 'cts-auth') await startAgain(by[who])
      const { out } = await result
      ;({ master } = await cluster.waitForAgreement(three))
      await waitForMoreChanges(30)
      const after = await restoredOn(typed!.name)
      if (after !== name) {
        expect(after, `${who} ${pattern}`).toBe(before)
        expect(out).toMatch(/Nothing was changed\. Run the command again\.\n$/)
      }
      for (const serverName of three) expect(await restoredOn(serverName)).toBe(after)
      await expectNothingStaged(at(master))
    }
    agents.pause()
    await agents.waitForAcks()
    for (const server of cluster.servers)
      await until(
        'all batches are applied',
        async () => (await agents.findViolations(server, new Map())).length === 0,
      )
  })

  test('keeps the old state and drops the staged data if cts-auth dies during staging', async () => {
    const [ts01, ts02] = cluster.servers as [LabServer, LabServer]
    const { prefix } = readSecrets(ts01.paths)!
    // Make staging slow enough for the kill to land during it on a busy machine.
    await fill(ts01, buildStoreKeys(prefix).log, 40_000)
    const name = await backupOn(ts02)
    const kill = await prepareKill(ts02, 'cts-auth')
    let wasKilled = false
    const stopWatching = await whenReplyMatches(
      ts01,
      `HGET ${buildStoreKeys(prefix).cluster} staged`,
      /\d-[0-9a-f]{8}/,
      () => {
        kill()
        wasKilled = true
      },
    )
    const { out, err, status } = await restore('ts02', name, 'yes')
    stopWatching()
    expect([wasKilled, status]).toEqual([true, 2])
    expect(out).not.toMatch(/Restored /)
    expect(err).toMatch(/was interrupted|may or may not have been applied/)
    await startAgain(ts02)
    await expectNothingStaged(ts01)
    await cluster.waitForAgreement(three)
    expect(await restoredOn('ts02')).toBeUndefined()
    agents.pause()
    // Agents resend the acknowledged batches that the restore removed, or report them as lost.
    await until('all batches are applied again', async () => {
      expect(await agents.findViolations(ts01, await agents.readAppliedSeqs(ts01))).toEqual([])
      return true
    })
  })

  test('does not happen later if the operator aborts during staging', async () => {
    const [ts01, ts02] = cluster.servers as [LabServer, LabServer]
    const { prefix } = readSecrets(ts01.paths)!
    await fill(ts01, buildStoreKeys(prefix).log, 40_000)
    const name = await backupOn(ts02)
    const typed = cluster.spawnNetq('ts02', 'config', 'ts', 'restore', name, 'yes')
    const stopWatching = await whenReplyMatches(
      ts01,
      `HGET ${buildStoreKeys(prefix).cluster} staged`,
      /\d-[0-9a-f]{8}/,
      () => typed.end(),
    )
    const { out } = await typed.done
    stopWatching()
    expect(out).not.toMatch(/transferred \d+ keys? to|Restored /)
    await expectNothingStaged(ts01)
    expect(await restoredOn('ts01')).toBeUndefined()
  })
})

/** Adds entries of a fake host to the master's log. */
async function fill(server: LabServer, log: string, entries: number): Promise<void> {
  const redis = await openAdminConnection(server)
  try {
    for (let done = 0; done < entries; done += 1000) {
      const pipeline = redis.pipeline()
      for (let i = 0; i < 1000; i++)
        pipeline.xadd(log, '*', 'h', 'filler', 'p', i, 'q', i + 1, 't', 1, 'd', `P\tlink\tswp${i}\t{}`)
      await pipeline.exec()
    }
  } finally {
    redis.disconnect()
  }
}

/** Restarts cts-auth after it has exited, as systemd would. */
async function startAgain(server: LabServer): Promise<void> {
  await until('cts-auth is gone', async () => (await server.services.running('cts-auth')) === undefined)
  await server.services.start('cts-auth')
}

async function expectNothingStaged(master: LabServer): Promise<void> {
  const { prefix } = readSecrets(master.paths)!
  await until('nothing is staged any more', async () => {
    const staged = await callAsAdmin(master, 'redis', 'KEYS', `${buildStoreKeys(prefix).staged}*`)
    const fields = await callAsAdmin(
      master,
      'redis',
      'HMGET',
      buildStoreKeys(prefix).cluster,
      'staged',
      'ready',
      'fence',
    )
    return `${staged}${fields}` === ',,'
  })
}
