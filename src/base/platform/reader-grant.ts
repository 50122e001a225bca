/** The commands with which an administrator lets a local account read. They run on this machine. */
import { existsSync } from 'node:fs'
import { READER_GROUP } from './accounts.ts'
import { isInContainer } from './daemon/container.ts'
import { quoteForShell } from './install-location.ts'

/** The images have no sudo: `docker exec` runs as root. */
const asRoot = (command: string): string => (isInContainer() ? command : `sudo ${command}`)

/** @param user a name, or the ID of an account whose name only a directory knows */
export function formatReaderGrant(user: string | number): string {
  const name = typeof user === 'number' ? `"$(id -un ${user})"` : quoteForShell(user)
  // Elsewhere, adduser is missing or is another name of useradd.
  return asRoot(
    existsSync('/etc/debian_version')
      ? `adduser ${name} ${READER_GROUP}`
      : `usermod -aG ${READER_GROUP} ${name}`,
  )
}

/** For a user whom only PAM knows, as with RADIUS. The new account has no password and no shell. */
export function formatReaderCreation(user: string): string {
  return asRoot(`useradd -G ${READER_GROUP} -s /usr/sbin/nologin ${quoteForShell(user)}`)
}
