import { execFile } from 'node:child_process'
import { chownSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { readServiceAccount, serviceUserCommandPrefix } from '../../platform/accounts.ts'
import { BUNDLE_DIR } from '../../platform/daemon/supervisor.ts'
import type { Log } from '../../platform/log.ts'
import type { Paths } from '../../platform/paths.ts'
import {
  AOF_DIRECTORY,
  AOF_MANIFEST,
  checkAofFile,
  isValkeyRdb,
  parseAofManifest,
  readAofManifest,
} from '../../store/aof/format.ts'
import { findAofHoles } from '../../store/aof/repair.ts'
import { pluralize } from '../../text/format/plural.ts'

/**
 * Whether the append only file of a stopped Redis cannot be loaded. redis-check-aof says so; of a Redis that
 * ends while it loads, its own log alone would, which is for people.
 */
export async function isAofCorrupt(paths: Paths): Promise<boolean> {
  const directory = join(paths.redisData, AOF_DIRECTORY)
  for (const file of listFilesToCheck(directory))
    if ((await checkAofFile(file, serviceUserCommandPrefix(paths))) === 'corrupt') return true
  return false
}

/** Returns the manifest, which stands for all files; on Valkey, whose checker rejects it, each file. */
function listFilesToCheck(directory: string): string[] {
  const manifest = join(directory, AOF_MANIFEST)
  try {
    const files = parseAofManifest(readAofManifest(directory)).map((name) => join(directory, name))
    return files.some(isValkeyRdb) ? files : [manifest]
  } catch {
    // The checker reports an unreadable manifest.
    return [manifest]
  }
}

/**
 * Makes the folder of a Redis that is about to be started, if it is gone, and closes the holes in its append
 * only file. The folder is the services' user's, who alone writes there: root that did could be made to write
 * elsewhere.
 */
export async function prepareDataDirectory({ paths, log }: { paths: Paths; log: Log }): Promise<void> {
  const { redisData } = paths
  const account = readServiceAccount(paths)
  const wasCreated = mkdirSync(redisData, { recursive: true, mode: 0o750 }) !== undefined
  if (wasCreated && account) chownSync(redisData, account.uid, account.gid)
  for await (const _ of findAofHoles(redisData)) {
    const [command = '', ...rest] = [
      ...serviceUserCommandPrefix(paths),
      process.execPath,
      join(BUNDLE_DIR, 'netq-aof-repair.js'),
      redisData,
    ]
    const { stdout } = await promisify(execFile)(command, rest)
    log.warning(
      `Redis' append only file had ${pluralize(Number(stdout), 'zero')} in it, which a full disk leaves and Redis does not load: they were taken out, nothing is missing`,
    )
    return
  }
}
