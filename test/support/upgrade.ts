import { execFileSync } from 'node:child_process'
import { expect } from 'vitest'
import { VERSION } from '../../src/base/version.ts'
import { until } from './until.ts'

/** Runs a `netq` command, given without that word. Rejects unless it succeeds. */
export type NetqRunner = (command: string) => Promise<string>

/** Gives an agent of the last release a token, without which a default hostname cannot log in. */
export async function enrollByToken(server: NetqRunner, node: NetqRunner): Promise<void> {
  const [token] = /^enrol_\S+/m.exec(await server('add enrollment-token upgrade'))!
  await node(`config add server 10.0.0.5 10.0.0.6 10.0.0.7 token ${token}`)
  await node('config restart agent')
}

/**
 * Waits until an upgraded replica has restarted Redis and Sentinel with the new settings. The restart follows
 * the upgrade by about a second, and the cluster is healthy in between.
 */
export function waitForStoreRestart(server: NetqRunner, address: string): Promise<void> {
  return until(`${address} has restarted Redis and Sentinel with the new settings`, async () => {
    const { report } = JSON.parse(await server(`config ts show server ${address} json`))
    return report.version === VERSION && report.outdated === undefined
  })
}

/** Hardens a cluster of the last release, and waits until all its servers have switched. */
export async function hardenLastRelease(server: NetqRunner): Promise<void> {
  const query = async (command: string) => JSON.parse(await server(`${command} json`))
  await until(
    'every agent can log in',
    async () => (await query('show store-access')).hostsWithoutLogin.length === 0,
  )
  expect(await server('config ts harden yes')).not.toContain('Left out')
  await until('all servers are hardened', async () => {
    expect(await query('show store-access')).toMatchObject({
      storeAccess: 'enrolled',
      unconfirmedServers: [],
    })
    expect((await query('show clear-text')).servers).toMatchObject(Array(3).fill({ clearText: 'refused' }))
    return (await server('config ts check')).startsWith('in order')
  })
}

/**
 * Adds an interface to a node, and deletes it once its agent has spooled that. Only the spool can then tell
 * the servers that it existed.
 * @param inside the command prefix that enters the node's network
 */
export async function spoolInterface(
  name: string,
  inside: readonly string[],
  runOnNode: (script: string) => Promise<unknown>,
): Promise<void> {
  const ip = (line: string) => execFileSync(inside[0]!, [...inside.slice(1), 'ip', ...line.split(' ')])
  ip(`link add ${name} type bridge`)
  await until(`${name} is in the spool`, async () => {
    await runOnNode(`grep --recursive --quiet ${name} /var/lib/netq/agent/spool`)
    return true
  })
  ip(`link delete ${name}`)
}
