import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { hostname } from 'node:os'
import { join } from 'node:path'

export const LAB_DOMAIN = 'lab.test'
/** The one name of that domain that needs no name server. */
export const HOSTS_FILE_NAME = `pager.${LAB_DOMAIN}`
/** They are on each server's loopback, so no query leaves the server's network namespace. */
export const NAME_SERVER_ADDRESSES = ['127.0.99.53', '127.0.99.54'] as const

/**
 * Covers files of /etc with those of the directory $0, and runs the arguments. The network namespaces get a
 * directory of their own, because the host would see their names but could not open them.
 */
const MOUNT_SCRIPT = `
for file in "$0"/*; do mount --bind "$file" "/etc/\${file##*/}"; done
mount -t tmpfs netq-faults /run/netns
exec "$@"`

/**
 * Writes the lab's resolver files into a new directory.
 * @returns a command prefix that uses them, in a mount namespace whose mounts end with its processes
 */
export function prepareResolverFiles(directory: string): string[] {
  const nameServers = NAME_SERVER_ADDRESSES.map((address) => `nameserver ${address}\n`)
  const files = {
    hosts: `127.0.0.1 localhost ${hostname()} ${HOSTS_FILE_NAME}\n`,
    'resolv.conf': `search ${LAB_DOMAIN}\n${nameServers.join('')}`,
    // Another source, such as systemd-resolved, would ask the host's name servers.
    'nsswitch.conf': readFileSync('/etc/nsswitch.conf', 'utf8').replace(/^hosts:.*/m, 'hosts: files dns'),
  }
  mkdirSync(directory)
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text)
  return ['unshare', '--mount', '--propagation', 'slave', 'sh', '-ec', MOUNT_SCRIPT, directory]
}
