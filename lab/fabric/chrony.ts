import { join } from 'node:path'
import { unpackPackages } from '../util/unpack-packages.ts'

/**
 * Unpacks Debian's chrony package and returns its directory, or undefined if the download fails. Installing
 * it would replace the host's time daemon.
 */
export function unpackChrony(): string | undefined {
  try {
    return unpackPackages('chrony')
  } catch {
    process.stderr.write(
      'The optional package chrony could not be downloaded, so the nodes run without NTP and do not pass ' +
        'netq check ntp.\n',
    )
    return undefined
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
