/** The store engines that are tested besides the system's Redis. Both come from conda-forge. */
import { existsSync, mkdirSync, rmSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { step } from './progress.mjs'
import { SetupError } from './setup-error.mjs'
import { runWithProgress } from './slow-command.mjs'

/** @type {Readonly<Record<string, string>>} */
export const ENGINE_PACKAGES = { redis8: 'redis-server>=8', valkey: 'valkey-server>=9' }

/** The tests that are repeated on each engine: its files and INFO, backup, restore and failover. */
export const ENGINE_PATHS = [
  'test/integration/cluster/redis/',
  'test/integration/store/aof/flush.test.ts',
  'test/cluster/server/backup/backup.test.ts',
  'test/integration/cluster/logins.test.ts',
  'test/cluster/server/backup/disaster.test.ts',
  'test/cluster/server/failover.test.ts',
]

const PROGRAMS = ['redis-server', 'redis-sentinel', 'redis-cli', 'redis-check-aof', 'redis-check-rdb']
const INSTALL_TIMEOUT_MS = 600_000

/**
 * Installs an engine below dist/ unless it is there.
 * @param {string} root
 * @param {string} name a key of ENGINE_PACKAGES
 * @returns {Promise<string>} a directory for the PATH with the engine's programs, without conda's openssl
 */
export async function ensureEngine(root, name) {
  const prefix = join(root, 'dist/engines', name)
  const programs = join(prefix, 'programs')
  if (PROGRAMS.every((program) => existsSync(join(programs, program)))) return programs
  const spec = ENGINE_PACKAGES[name] ?? ''
  await step(`Installing ${spec} from conda-forge`, async () => {
    rmSync(prefix, { recursive: true, force: true })
    const argv = [
      'micromamba',
      'create',
      '--yes',
      '--prefix',
      prefix,
      '--override-channels',
      '-c',
      'conda-forge',
      spec,
    ]
    const { output, why } = await runWithProgress(argv, {
      waitsFor: 'conda-forge',
      limitMs: INSTALL_TIMEOUT_MS,
    })
    if (!why) return
    process.stderr.write(output)
    throw new SetupError(`micromamba ${why}. No test was run. These tests need micromamba on the PATH.`)
  })
  mkdirSync(programs)
  for (const program of PROGRAMS) symlinkSync(join('../bin', program), join(programs, program))
  return programs
}
