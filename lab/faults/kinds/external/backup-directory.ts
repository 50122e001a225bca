import { setTimeout as delay } from 'node:timers/promises'
import { expectSuccess } from '../../../cluster/form.ts'
import { findBackupAlertViolation } from '../../checkers/backup-alert.ts'
import { SECOND_PAGE_WAIT_MS } from '../../checkers/delivery.ts'
import { findLastingViolation } from '../../checkers/is-reached.ts'
import type { Testbed } from '../../testbed/testbed.ts'
import type { ExternalFault } from './external-fault.ts'

/** The directories are read once a minute. That read has a deadline, and a warning waits before it pages. */
const ALERT_DEADLINE_MS = 180_000
const COMMAND_DEADLINE_MS = 15_000
const DIRECTORY_CHOICES = [['olderBackups'], ['backup'], ['olderBackups', 'backup']] as const

export const hangingBackupDirectory: ExternalFault = {
  kind: 'backup directory hangs',
  // Each server reads its directories within this time.
  hold: [70_000, 100_000],
  conflicts: { restore: 'it needs the directory' },
  async begin({ testbed, record }, random) {
    const { server, label } = await testbed.pickVictim(random)
    const isEverywhere = random.next() < 0.5
    const servers = isEverywhere ? testbed.memberServers : [server]
    const keys = random.pick(DIRECTORY_CHOICES)
    const names = keys.map((key) => server.paths[key].slice(server.paths.root.length))
    const { events } = testbed.receivers!.pager
    const start = events.length
    for (const { paths } of servers) for (const key of keys) testbed.shares.hang(paths[key])
    const backups = random.next() < 0.5 ? servers.map((one) => testbed.program(one, 'cts-backup')) : []
    const findViolation = () => findBackupAlertViolation(events.slice(start), names)
    return {
      target: `${names.join(' and ')} of ${isEverywhere ? 'every server' : label}${backups.length > 0 ? ', under a backup' : ''}`,
      async checkDuring() {
        const violation = await findLastingViolation(findViolation, ALERT_DEADLINE_MS)
        if (violation === undefined) await delay(SECOND_PAGE_WAIT_MS)
        record(findViolation())
        for (const { address } of servers)
          record(await findLastingViolation(() => operate(testbed, address), COMMAND_DEADLINE_MS))
      },
      async heal() {
        await testbed.shares.release()
        for (const backup of backups) backup.end()
      },
    }
  },
}

/** Rejects unless the server reports its status and saves a setting. */
async function operate(testbed: Testbed, address: string): Promise<undefined> {
  await expectSuccess(testbed.runNetq(address, 'config', 'ts', 'show', 'server'))
  await expectSuccess(testbed.runNetq(address, 'set', 'limit', 'tables', '65'))
  await expectSuccess(testbed.runNetq(address, 'set', 'limit', 'tables', 'default'))
}
