import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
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
import { useSharedFixture } from '../../../support/shared-fixture.ts'
import { sample } from '../../../support/thorough.ts'
import { prepareKill, whenReplyMatches } from '../../../support/triggers.ts'
import { until } from '../../../support/until.ts'

let cluster: TestCluster
let master: LabServer
let replica: LabServer
let third: LabServer
/** The current test's agents. The store also has those of the earlier tests. */
let agents: RecordingAgents
let agentCount: number
let largeBackup: string | undefined

enableBreakpoints()
useSharedFixture({
  start: async () => {
    cluster = new TestCluster()
    agentCount = 0
    largeBackup = undefined
    await cluster.form()
  },
  stop: () => cluster.end(),
})
beforeEach(async () => {
  agents = new RecordingAgents()
  agents.start(cluster.folder, cluster.addresses, 3, `load${agentCount}-`)
  agentCount += 3
  await waitForMoreChanges(60)
  await findRoles()
  for (const { paths } of cluster.servers) for (const { path } of listPreRestoreCopies(paths)) rmSync(path)
})
afterEach(() => agents.stop())

const three = ['ts01', 'ts02', 'ts03'] as const

/** Waits until the servers agree, and notes their roles. */
async function findRoles(): Promise<void> {
  const agreed = await cluster.waitForAgreement(three)
  master = cluster.servers.find(({ address }) => address === agreed.master)!
  ;[replica, third] = cluster.servers.filter((server) => server !== master) as [LabServer, LabServer]
}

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
    new RegExp(
      `INFO: created appendonly\\.aof_(master|replica)_.*, ${agentCount} agents, .*; verified by loading it and comparing it with the store\n$`,
    ),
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

describe('a restore whose safety copy fails verification', () => {
  test('is rejected, and the current data is kept', async () => {
    const name = await backupOn(replica)
    // Redis has the right data in memory but a corrupt file on disk.
    const directory = join(third.paths.redisData, 'appendonlydir')
    const base = join(
      directory,
      readdirSync(directory).findLast((file) => file.endsWith('.base.rdb')),
    )
    // Redis cannot write a new manifest, so no rewrite repairs the file.
    const obstacle = join(directory, 'temp-appendonly.aof.manifest')
    mkdirSync(obstacle)
    const intact = readFileSync(base)
    writeFileSync(base, Buffer.from(intact).fill('?', 40))
    const appliedBefore = await agents.readAppliedSeqs(replica)
    const { out, status } = await restore(replica.name, name, 'yes')
    expect(out).toMatch(
      new RegExp(
        `${third.address} could not archive its current data: .* cannot be loaded.*Nothing was changed`,
      ),
    )
    expect(status).toBe(1)
    expect(await restoredOn(master.name)).toBeUndefined()
    expect(listPreRestoreCopies(third.paths)).toEqual([])
    await waitForMoreChanges(30)
    agents.pause()
    await agents.waitForAcks()
    expect(await agents.findViolations(master, appliedBefore)).toEqual([])
    writeFileSync(base, intact)
    rmSync(obstacle, { recursive: true })
  })
})

describe('a restore under load', () => {
  test('restores the backup, after which agents resend their spools without duplicates', async () => {
    const whole = await agents.readAppliedSeqs(replica)
    const name = await backupOn(replica)
    const unconfirmed = await restore(replica.name, name)
    expect(unconfirmed.out).toMatch(
      new RegExp(
        `The backup is valid: it was taken \\d+s ago and contains ${agentCount} agents and \\d+ batches\\.\n`,
      ),
    )
    expect(unconfirmed.err).toBe(
      'Nothing was changed. To confirm, run the command again with `yes` at the end.\n',
    )
    expect(await restoredOn(master.name)).toBeUndefined()
    const { out, status } = await restore(replica.name, name, 'yes')
    expect(out).toMatch(new RegExp(`Restored ${name} on ${cluster.addresses.join(', ')}\\.\n$`))
    expect(status).toBe(0)
    await waitForMoreChanges(100)
    agents.pause()
    await agents.waitForAcks()
    for (const server of [master, replica, third]) {
      await until(
        'all batches are applied',
        async () => (await agents.findViolations(server, whole)).length === 0,
      )
      expect(await restoredOn(server.name)).toBe(name)
      expect(listPreRestoreCopies(server.paths).map(({ role }) => role)).toEqual([
        server === master ? 'master' : 'replica',
      ])
    }
    // The safety copy is a regular backup, so it can undo the restore.
    const [before] = listPreRestoreCopies(replica.paths)
    expect(await restore(replica.name, before!.path, 'yes')).toMatchObject({ status: 0 })
    // Agents resend the acknowledged batches that the restore removed, or report them as lost.
    await until('all batches are applied again', async () => {
      expect(await agents.findViolations(master, await agents.readAppliedSeqs(master))).toEqual([])
      return true
    })
    expect(await restoredOn(third.name)).toBe(basename(before!.path))

    replaceFile(third.paths.netqConfig, 'netq-backup: {on: master}\n')
    expect(await runOn(third, 'cts-backup')).toMatchObject({
      status: 1,
      err: expect.stringContaining('backup skipped: this server is a replica'),
    })
    replaceFile(third.paths.netqConfig, '')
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
    const selected = sample('interrupted restores', steps, 3, (step) => step.join(' '))
    for (const [who, service, on, pattern] of selected) {
      const typed = replica
      const by = { m: master, t: typed, r: third }
      const before = await restoredOn(typed.name)
      const name = await backupOn(typed)
      const killed = atBreakpoint(by[on], pattern, await prepareKill(by[who], service))
      const result = restore(typed.name, name, 'yes')
      await killed
      if (service === 'cts-auth') await startAgain(by[who])
      const { out } = await result
      await findRoles()
      await waitForMoreChanges(30)
      const after = await restoredOn(typed.name)
      if (after !== name) {
        expect(after, `${who} ${pattern}`).toBe(before)
        expect(out).toMatch(/Nothing was changed\. Run the command again\.\n$/)
      }
      for (const serverName of three) expect(await restoredOn(serverName)).toBe(after)
      await expectNothingStaged()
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
    const { prefix } = readSecrets(master.paths)!
    const path = await ensureLargeBackup()
    const before = await restoredOn(replica.name)
    const kill = await prepareKill(replica, 'cts-auth')
    let wasKilled = false
    const stopWatching = await whenReplyMatches(
      master,
      `HGET ${buildStoreKeys(prefix).cluster} staged`,
      /\d-[0-9a-f]{8}/,
      () => {
        kill()
        wasKilled = true
      },
    )
    const { out, err, status } = await restore(replica.name, path, 'yes')
    stopWatching()
    expect([wasKilled, status]).toEqual([true, 2])
    expect(out).not.toMatch(/Restored /)
    expect(err).toMatch(/was interrupted|may or may not have been applied/)
    await startAgain(replica)
    await expectNothingStaged()
    await cluster.waitForAgreement(three)
    expect(await restoredOn(replica.name)).toBe(before)
    agents.pause()
    // Agents resend the acknowledged batches that the restore removed, or report them as lost.
    await until('all batches are applied again', async () => {
      expect(await agents.findViolations(master, await agents.readAppliedSeqs(master))).toEqual([])
      return true
    })
  })

  test('does not happen later if the operator aborts during staging', async () => {
    const { prefix } = readSecrets(master.paths)!
    const path = await ensureLargeBackup()
    const before = await restoredOn(replica.name)
    const typed = cluster.spawnNetq(replica.name, 'config', 'ts', 'restore', path, 'yes')
    let wasAborted = false
    const stopWatching = await whenReplyMatches(
      master,
      `HGET ${buildStoreKeys(prefix).cluster} staged`,
      /\d-[0-9a-f]{8}/,
      () => {
        typed.end()
        wasAborted = true
      },
    )
    const { out } = await typed.done
    stopWatching()
    expect(wasAborted).toBe(true)
    expect(out).not.toMatch(/transferred \d+ keys? to|Restored /)
    await expectNothingStaged()
    expect(await restoredOn(master.name)).toBe(before)
  })
})

/** Returns the path of a backup whose staging takes long enough to be interrupted on a busy machine. */
async function ensureLargeBackup(): Promise<string> {
  if (largeBackup === undefined) {
    await fill(master, buildStoreKeys(readSecrets(master.paths)!.prefix).log, 40_000)
    largeBackup = join(replica.paths.backup, await backupOn(replica))
  }
  return largeBackup
}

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

async function expectNothingStaged(): Promise<void> {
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
