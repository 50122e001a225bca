import { spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { ensureLabCache } from '../machines/base-image.ts'

/**
 * Unpacks Debian's chrony package and returns its directory, or undefined if the download fails. Installing
 * it would replace the host's time daemon.
 */
export function unpackChrony(): string | undefined {
  const folder = join(ensureLabCache(), 'chrony')
  if (existsSync(folder)) return folder
  const staging = `${folder}.${process.pid}`
  mkdirSync(staging)
  try {
    // A machine created from an image may have missing or stale package lists.
    const script = `apt-get -q download chrony || { apt-get -q update && apt-get -q download chrony; } &&
      dpkg-deb --extract chrony_*.deb . && rm chrony_*.deb`
    const { status, stderr } = spawnSync('timeout', ['60', 'sh', '-c', script], {
      cwd: staging,
      encoding: 'utf8',
    })
    if (status !== 0) {
      process.stderr.write(`${stderr}The nodes run without NTP: cannot download the chrony package.\n`)
      return undefined
    }
    // A concurrent run may have created it.
    if (!existsSync(folder)) renameSync(staging, folder)
    return folder
  } finally {
    rmSync(staging, { recursive: true, force: true })
  }
}

/** All nodes share the host's clock, so `-x` forbids setting it. */
const chronyd = (chrony: string) => [join(chrony, 'usr/sbin/chronyd'), '-x', '-u', 'root']

export const buildTimeServerCommand = (chrony: string, pidFile: string) => [
  ...chronyd(chrony),
  ...['local stratum 2', 'allow', 'cmdport 0', 'bindcmdaddress /', `pidfile ${pidFile}`],
]

/** Returns a script that starts a node's NTP client and waits until it is synchronized. */
export const buildTimeClientScript = (chrony: string, server: string) => `
mkdir -p /run/chrony
${chronyd(chrony).join(' ')} 'server ${server} iburst minpoll 2 maxpoll 4' &&
exec ${join(chrony, 'usr/bin/chronyc')} waitsync 60 0 0 1 >/dev/null
`
