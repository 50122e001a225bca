import { randomBytes } from 'node:crypto'
import { CONSOLE_PORT } from '../../src/protocol/console/console-api.ts'
import type { LabCluster } from '../cluster/cluster.ts'
import { installFakePam } from '../cluster/fake-pam.ts'

/** The one account that exists on every machine and may administer, even in an unprivileged demo. */
const USER = 'root'
const PASSWORD_BYTES = 10

/**
 * Gives the servers a new random password, which replaces that of an earlier demo. The accounts of this
 * machine cannot log in.
 * @param addresses where the consoles are reachable from this machine
 * @returns the URLs and the login, for the user
 */
export function createConsoleLogin(cluster: LabCluster, addresses: readonly string[]): string {
  const password = randomBytes(PASSWORD_BYTES).toString('hex')
  for (const { paths } of cluster.servers) installFakePam(password, paths, USER)
  return `Web console${addresses.length > 1 ? ', one on each server' : ''} (accept the self-signed certificate):
  ${addresses.map((address) => `https://${address}:${CONSOLE_PORT}`).join('  ')}
  User: ${USER}  Password: ${password}  (valid only in this demo, until it stops)
`
}
