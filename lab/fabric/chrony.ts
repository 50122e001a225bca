import { spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { ensureLabCache } from '../machines/base-image.ts'

/**
 * The folder with the programs of Debian's package chrony; undefined where it cannot be had. It is unpacked
 * and not installed: that would take this machine's own time daemon away.
 */
export function unpackChrony(): string | undefined {
  const folder = join(ensureLabCache(), 'chrony')
  if (existsSync(folder)) return folder
  const staging = `${folder}.${process.pid}`
  mkdirSync(staging)
  try {
    // A machine that was made from an image may have no lists of packages yet, or old ones.
    const script = `apt-get -q download chrony || { apt-get -q update && apt-get -q download chrony; } &&
      dpkg-deb --extract chrony_*.deb . && rm chrony_*.deb`
    const { status, stderr } = spawnSync('timeout', ['60', 'sh', '-c', script], {
      cwd: staging,
      encoding: 'utf8',
    })
    if (status !== 0) {
      process.stderr.write(`${stderr}The nodes have no NTP: the package chrony could not be had.\n`)
      return undefined
    }
    // Another run may have made it meanwhile.
    if (!existsSync(folder)) renameSync(staging, folder)
    return folder
  } finally {
    rmSync(staging, { recursive: true, force: true })
  }
}

/** All nodes have the clock of this machine (`-x`): it is not theirs to set. */
const chronyd = (chrony: string) => [join(chrony, 'usr/sbin/chronyd'), '-x', '-u', 'root']

/** What to run where the nodes get their time from. */
export const buildTimeServerCommand = (chrony: string, pidFile: string) => [
  ...chronyd(chrony),
  ...['local stratum 2', 'allow', 'cmdport 0', 'bindcmdaddress /', `pidfile ${pidFile}`],
]

/** A script that starts the time daemon of a node, and waits until the clock follows the server. */
export const buildTimeClientScript = (chrony: string, server: string) => `
mkdir -p /run/chrony
${chronyd(chrony).join(' ')} 'server ${server} iburst minpoll 2 maxpoll 4' &&
exec ${join(chrony, 'usr/bin/chronyc')} waitsync 60 0 0 1 >/dev/null
`
