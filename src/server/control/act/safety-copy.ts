import { mkdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import type { Redis } from 'ioredis'
import { ENCRYPTED_SUFFIX } from '../../../platform/age.ts'
import { commitTempFile } from '../../../platform/files.ts'
import type { InstallPaths } from '../../../platform/paths.ts'
import { formatBackupName } from '../../backup/files.ts'
import { freeBackupSpace } from '../../backup/retention.ts'
import { writeVerifiedCopy } from '../../backup/verified-copy.ts'
import { allocateArchivePath } from '../../redis/data-directory.ts'

/** Writes a verified backup to the archive before a restore replaces the data. @returns its path */
export async function writeSafetyCopy(paths: InstallPaths, store: Redis, prefix: string): Promise<string> {
  const role = ((await store.call('ROLE')) as string[])[0] === 'master' ? 'master' : 'replica'
  const directory = allocateArchivePath(paths)
  mkdirSync(directory, { mode: 0o750 })
  const plainPath = join(directory, formatBackupName(role, Date.now()))
  const target = `${plainPath}.unchecked.new`
  try {
    const { isEncrypted } = await writeVerifiedCopy({
      paths,
      store,
      prefix,
      target,
      reserveSpace: async (needs) => void (await freeBackupSpace(needs, [])),
    })
    const path = isEncrypted ? plainPath + ENCRYPTED_SUFFIX : plainPath
    commitTempFile(target, path)
    return path
  } catch (error) {
    // An empty directory would count against the number of safety copies that are retained.
    rmSync(directory, { recursive: true, force: true })
    throw error
  }
}
