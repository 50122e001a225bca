import { spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { ensureLabCache } from '../machines/base-image.ts'

/**
 * Unpacks Debian packages into the lab's cache, so that no daemon starts on this machine. Returns the
 * directory, which is named after the first. Throws if the download fails.
 */
export function unpackPackages(...packages: readonly [string, ...string[]]): string {
  const folder = join(ensureLabCache(), packages[0])
  if (existsSync(folder)) return folder
  const staging = `${folder}.${process.pid}`
  mkdirSync(staging)
  try {
    // A machine created from an image may have missing or stale package lists.
    const script = `apt-get -q download "$@" || { apt-get -q update && apt-get -q download "$@"; } || exit
      for deb in *.deb; do dpkg-deb --extract "$deb" . && rm "$deb" || exit; done`
    const { status, stderr } = spawnSync('timeout', ['60', 'sh', '-c', script, 'sh', ...packages], {
      cwd: staging,
      encoding: 'utf8',
    })
    if (status !== 0) throw new Error(`${stderr}cannot download ${packages.join(', ')}`)
    // A concurrent run may have created it.
    if (!existsSync(folder)) renameSync(staging, folder)
    return folder
  } finally {
    rmSync(staging, { recursive: true, force: true })
  }
}
