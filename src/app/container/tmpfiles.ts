import { chmodSync, chownSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { readOwner } from '../../base/platform/accounts.ts'
import { ensureOwnedDirectory } from '../../base/platform/daemon/container.ts'
import { listDirectory } from '../../base/platform/files.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { BACKUP_DIRECTORIES } from './state-volume.ts'

const TMPFILES_DIR = 'usr/lib/tmpfiles.d'

/** Creates what the packages declare in tmpfiles.d(5). Throws on a line type that they did not use so far. */
export function applyTmpfiles(paths: InstallPaths): void {
  const directory = join(paths.root, TMPFILES_DIR)
  const files = listDirectory(directory).filter((name) => /^netq-.*\.conf$/.test(name))
  for (const line of files.flatMap((name) => readFileSync(join(directory, name), 'utf8').split('\n')))
    if (/^[^#\s]/.test(line)) applyLine(line, paths)
}

function applyLine(line: string, paths: InstallPaths): void {
  const [type, name = '', modeText = '', user = '', group = '', _age, target = ''] = line.split(/\s+/)
  if (BACKUP_DIRECTORIES.includes(name)) return
  const path = join(paths.root, name)
  const mode = Number.parseInt(modeText, 8)
  if (type === 'd' && modeText === '-') mkdirSync(path, { recursive: true })
  else if (type === 'd') ensureOwnedDirectory(path, mode, readOwner(user, group, paths))
  else if (type === 'f') {
    const { uid, gid } = readOwner(user, group, paths)
    writeFileSync(path, '', { flag: 'a', mode })
    chownSync(path, uid, gid)
    chmodSync(path, mode)
  } else if (type === 'L+') {
    rmSync(path, { force: true })
    symlinkSync(target, path)
  } else throw new Error(`unsupported line in ${TMPFILES_DIR}: ${line}`)
}
