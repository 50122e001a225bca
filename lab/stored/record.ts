import { execFileSync } from 'node:child_process'
import { cpSync, existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { gzipSync } from 'node:zlib'
import { print } from '../util/command-line.ts'
import { until } from '../util/until.ts'
import { startAgents } from './agents.ts'
import { readAnswers } from './answers.ts'
import { causeFaults } from './faults.ts'
import { FakeStar } from './network.ts'
import type { ReleaseServer } from './release.ts'
import { writeSettingFiles } from './setting-files.ts'
import { addBackupRecipient, applyFirstSettings, applyLastSettings } from './settings.ts'

/** Long enough for the checks to see the healthy network, and for the history to write what it has read. */
const SETTLE_MS = 15_000

/** Runs the scenario on the server, and writes the recording's files into `target`. */
export async function record(server: ReleaseServer, site: ReleaseServer, target: string): Promise<void> {
  const { folder, paths, address, version } = server
  writeSettingFiles(server)
  server.extras = ['netq-history', 'netq-notifier']
  await server.start()
  const network = new FakeStar()
  const agents = await startAgents(server.build.checkout, join(folder, 'agents'), address, network.rows)
  await until('every agent has reported', async () => {
    const { ntp } = await server.readJson<{ ntp: unknown[] }>('show ntp')
    return ntp.length === Object.keys(network.rows).length
  })
  print('Changing the settings')
  const tokens = await applyFirstSettings(server)
  await delay(SETTLE_MS)
  await server.run('learn baseline')
  print('Causing faults')
  const timeline = await causeFaults(server, network, agents)
  await delay(SETTLE_MS)
  // From here on no alert changes, so the backup, the server's files and the answers agree.
  await server.services.stop('netq-notifier')
  await applyLastSettings(server, site)
  await agents.stop()
  print('Backing up')
  await makeBackup(server, join(folder, 'backup'))
  const answers = await readAnswers(server, timeline)
  await server.stop()

  mkdirSync(target, { recursive: true })
  pack(join(target, 'backup.tar.gz'), join(folder, 'backup'), ['.'])
  const stored = [join(paths.root, 'etc'), join(paths.root, 'var/lib'), join(folder, 'agents')]
  pack(
    join(target, 'server.tar.gz'),
    folder,
    stored.map((path) => relative(folder, path)),
  )
  const recording = { version, address, tokens, ...timeline, network: network.rows, ...answers }
  writeFileSync(join(target, 'answers.json.gz'), gzipSync(JSON.stringify(recording, null, 1), { level: 9 }))
}

/**
 * Copies a store backup, the history backup and the private key into one directory. The history is copied
 * before it is encrypted, because it could not be compressed afterward.
 */
async function makeBackup(server: ReleaseServer, directory: string): Promise<void> {
  const { paths, folder } = server
  await server.run('config ts backup')
  if (!existsSync(paths.historyBackups)) throw new Error('the release made no history backup')
  cpSync(paths.historyBackups, join(directory, 'history'), { recursive: true })
  await addBackupRecipient(server)
  await server.run('config ts backup')
  for (const name of readdirSync(paths.backup)) cpSync(join(paths.backup, name), join(directory, name))
  cpSync(join(folder, 'backup.key'), join(directory, 'backup.key'))
}

function pack(archive: string, directory: string, members: readonly string[]): void {
  // The files under `run` are generated at each start, and have paths of this machine.
  const options = ['--create', '--sort=name', '--numeric-owner', '--exclude=run', '--directory', directory]
  const bytes = execFileSync('tar', [...options, ...members], { maxBuffer: 2 ** 28 })
  writeFileSync(archive, gzipSync(bytes, { level: 9 }))
}
