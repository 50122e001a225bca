import { basename } from 'node:path'
import type { CommandOutput, RunningCommand } from '../../cluster/run-cli.ts'
import type { LabServer } from '../../cluster/server.ts'
import type { Testbed } from '../testbed/testbed.ts'
import type { ActiveFault, Fault } from './fault.ts'

/** Time that a command may keep running after its fault is healed, before it is killed. */
const COMMAND_TIMEOUT_MS = 20_000
/** A backup loads its copy into a second Redis to verify it, which is slow on a loaded machine. */
const BACKUP_TIMEOUT_MS = 90_000

/** Runs an operator command that continues while the next fault is injected. */
function runAsFault(
  testbed: Testbed,
  on: string,
  server: string,
  args: readonly string[],
  then?: () => Promise<void>,
): ActiveFault {
  const command = testbed.netq(server, ...args)
  return {
    target: on,
    async heal() {
      await then?.()
      return lastLine(await waitOrKill(command))
    },
  }
}

async function waitOrKill({ done, end }: RunningCommand, ms = COMMAND_TIMEOUT_MS): Promise<CommandOutput> {
  const timer = setTimeout(end, ms)
  const output = await done
  clearTimeout(timer)
  return output
}

function lastLine({ out, err }: CommandOutput): string {
  return `${out}${err}`.trim().split('\n').at(-1) || 'no output'
}

const switchover: Fault = {
  kind: 'switchover',
  weight: 4,
  hold: [0, 5000],
  async begin(testbed, random) {
    const order = random.shuffle(testbed.members)
    const on = random.pick(testbed.memberServers).name
    return runAsFault(
      testbed,
      `to ${order.map((ip) => testbed.getServer(ip).name).join(' ')}, run on ${on}`,
      on,
      [...['config', 'ts', 'add', 'server'], ...order],
    )
  },
}

/**
 * Replaces a member with the spare server. Half of the time the member is shut down first, as the NetQ HA
 * guide advises.
 */
const replacement: Fault = {
  kind: 'replacement',
  weight: 2,
  hold: [1000, 10_000],
  exclusive: 'two concurrent membership changes could leave no server to fall back to',
  async begin(testbed, random) {
    const { spare } = testbed
    const leaving = testbed.getServer(random.pick(testbed.members))
    const remaining = random.shuffle(testbed.members.filter((ip) => ip !== leaving.address))
    const order = [remaining[0]!, ...random.shuffle([remaining[1]!, spare.address])]
    const down = random.next() < 0.5
    if (down) await leaving.stop()
    const args = ['config', 'ts', 'add', 'server', ...order]
    const commands = [testbed.getServer(order[0]!), spare].map(({ name }) => testbed.netq(name, ...args))
    return {
      target: `${spare.name} for ${leaving.name}${down ? ', which is shut down' : ''}`,
      async heal() {
        const [output] = await Promise.all(commands.map((command) => waitOrKill(command)))
        if (down) await leaving.start()
        // Wait for the new list: a later command that still named the removed server would start another
        // replacement. The round reports a failure to converge.
        await testbed.waitForConvergence(COMMAND_TIMEOUT_MS).catch(() => undefined)
        return lastLine(output!)
      },
    }
  },
}

const reset: Fault = {
  kind: 'reset-cluster',
  weight: 2,
  hold: [0, 3000],
  async begin(testbed, random) {
    const on = random.pick(testbed.memberServers).name
    return runAsFault(testbed, `run on ${on}`, on, ['config', 'ts', 'reset-cluster', 'yes'])
  },
}

/** Creates a backup on injection and restores it on healing. */
const restore: Fault = {
  kind: 'restore',
  weight: 2,
  hold: [1000, 6000],
  restores: true,
  async begin(testbed, random) {
    const server = testbed.getServer(random.pick(testbed.members))
    const { file, outcome } = await createBackup(testbed, server)
    return {
      target: `new backup on ${server.name}`,
      async heal() {
        if (file === undefined) return `no backup: ${outcome}`
        return lastLine(await waitOrKill(testbed.netq(server.name, 'config', 'ts', 'restore', file, 'yes')))
      },
    }
  },
}

/** Runs cts-backup. @returns the new backup, if there is one, and the last line of the output */
export async function createBackup(
  testbed: Testbed,
  server: LabServer,
): Promise<{ file: string | undefined; outcome: string }> {
  // Find the backup by name, not by time: clocks may jump, and a backup older than this round must not be
  // restored.
  const before = await listBackups(testbed, server.name)
  const output = await waitOrKill(testbed.program(server, 'cts-backup'), BACKUP_TIMEOUT_MS)
  const file = (await listBackups(testbed, server.name)).find(
    (one) => !before.some((old) => basename(old) === basename(one)),
  )
  return { file, outcome: lastLine(output) }
}

/** Lists the backups that cts-backup created on a server. */
async function listBackups(testbed: Testbed, on: string): Promise<string[]> {
  const { out, status } = await waitOrKill(testbed.netq(on, 'config', 'ts', 'show', 'backups', 'json'))
  if (status !== 0) return []
  const { backups } = JSON.parse(out) as { backups: { file: string; why: string }[] }
  return backups.filter(({ why }) => why === 'backup').map(({ file }) => file)
}

export const operatorFaults: readonly Fault[] = [switchover, replacement, reset, restore]
