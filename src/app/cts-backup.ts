import { spawnSync } from 'node:child_process'
import { appendFileSync, mkdirSync } from 'node:fs'
import { readNetqConfig } from '../config/netq-yml.ts'
import { readServiceSecrets } from '../config/secrets.ts'
import { EXIT } from '../model/exit.ts'
import { isJournal, type Log, makeLog, sentenceOf } from '../platform/log.ts'
import type { Paths } from '../platform/paths.ts'
import { wasAskedFor } from '../server/backup/now.ts'
import { takeBackup } from '../server/backup/take.ts'

/**
 * `cts-backup` makes a backup now; `cts-backup --due`, which the timer runs every 5 minutes, if the last is
 * old enough, or `netq config ts backup` has asked for one.
 * @returns the exit status
 */
export async function backUp(words: readonly string[], paths: Paths): Promise<number> {
  if (words.some((word) => word !== '--due')) {
    process.stderr.write('Usage: cts-backup [--due]\n')
    return EXIT.failed
  }
  const log = makeLog('cts-backup', 'info', (line) => keepLine(paths, line))
  try {
    return await make(paths, log, words.includes('--due') && !wasAskedFor(paths))
  } catch (error) {
    log.error(`no backup was made: ${sentenceOf(error)}`)
    return EXIT.no
  }
}

async function make(paths: Paths, log: Log, ifDue: boolean): Promise<number> {
  const { backup: settings } = await readNetqConfig(paths)
  const secrets = readServiceSecrets(paths)
  if (!secrets) throw new Error('this is no telemetry server: cts-auth has not run here yet')
  const made = await takeBackup({ paths, secrets, settings, log, ifDue })
  if (typeof made !== 'string' || ifDue) return EXIT.done
  log.info(`no backup was made: ${made}`)
  return EXIT.no
}

/** Under systemd rsyslog keeps what is written to standard error; what a person starts keeps it itself. */
function keepLine({ ctsLogs, backupLog }: Paths, line: string): void {
  if (isJournal()) return
  try {
    mkdirSync(ctsLogs, { recursive: true })
    appendFileSync(backupLog, line, { mode: 0o640 })
  } catch {
    // As installed the file is rsyslog's. Where that fails too, it was said on standard error.
    spawnSync('logger', ['--tag', 'cts-backup'], { input: line, timeout: 5000 })
  }
}
