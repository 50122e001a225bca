import type { KeyHolder, Keyring } from '../../../../../src/config/keyring.ts'
import type { ClusterKeyReport } from '../../../../../src/model/cluster/cluster-key.ts'
import type { ServerReport } from '../../../../../src/model/cluster/server-report.ts'
import {
  activateNextKey,
  addNextKey,
  describeKeyring,
  dropPreviousKey,
  recordHolders,
  toLocalKeyring,
  toSharedKeyring,
} from '../../../../../src/server/control/act/keyring-changes.ts'
import { listRemovedServers } from '../../../../../src/server/control/decide/cluster-facts.ts'
import type { KeyAction } from '../../../../../src/server/control/decide/key-rotation.ts'
import type { Step } from './actions.ts'
import type { ModelServer } from './server.ts'

/* Models server/control/act/key-rotator.ts, with the real keyring functions. */

/** The key with which a running Redis or Sentinel logs in, and the keys that it accepts. */
export interface Credentials {
  readonly uses: string
  readonly accepts: readonly string[]
}

export function toCredentials({ active, next, previous }: Keyring): Credentials {
  const alternate = next?.key ?? previous
  return { uses: active.key, accepts: alternate === undefined ? [active.key] : [active.key, alternate] }
}

export const canLogIn = (client: { credentials: Credentials }, server: { credentials: Credentials }) =>
  server.credentials.accepts.includes(client.credentials.uses)

function listMembers({ ip, disk: { desired, pins } }: ModelServer): KeyHolder[] {
  return (desired?.formed ? desired.order : [])
    .filter((server) => server !== ip)
    .map((server) => (pins.has(server) ? { server, fingerprint: pins.get(server)! } : { server }))
}

export function reportKey(server: ModelServer): ClusterKeyReport {
  const { keyring } = server.disk
  const wanted = toCredentials(keyring).accepts.join()
  const unapplied = (['redis', 'sentinel'] as const).filter(
    (name) => findResponsive(server, name) && server[name]!.credentials.accepts.join() !== wanted,
  )
  return { ...describeKeyring(keyring, listMembers(server)), unapplied }
}

const findResponsive = (server: ModelServer, name: 'redis' | 'sentinel') =>
  name === 'sentinel' || server.redis?.answers(server.world.now) ? server[name] : undefined

export function recordKeyHolders(server: ModelServer, { sentinel }: ServerReport): void {
  const { desired, keyring } = server.disk
  if (!desired?.formed) return
  const members = listMembers(server).filter(({ fingerprint }) => fingerprint !== undefined)
  const removedServers = listRemovedServers(sentinel, desired.order)
  server.disk.keyring = recordHolders(keyring, members, removedServers)
}

/** Models the peer route `/v1/join`. */
export function fetchKeyring(server: ModelServer, from: string): Keyring {
  const { desired, keyring } = server.peer(from).disk
  if (!desired?.formed || !desired.order.includes(server.ip)) throw new Error(`${from} refuses the key`)
  return toLocalKeyring(toSharedKeyring(keyring), server.disk.keyring)
}

/** Plans a step of a rotation: the keyring, Redis and Sentinel each change separately. */
export function planKeySteps(action: KeyAction, running: ServerReport): Step[] {
  const store =
    (change: (server: ModelServer) => Keyring): Step =>
    (server) =>
      void server.storeKeyring(change(server))
  const apply = (change = (keyring: Keyring) => keyring) =>
    (['redis', 'sentinel'] as const)
      .filter((name) => running[name])
      .map(
        (name): Step =>
          (server) => {
            const target = findResponsive(server, name)
            if (!target) throw new Error(`${name} does not answer`)
            target.credentials = toCredentials(change(server.disk.keyring))
            return undefined
          },
      )
  switch (action.do) {
    case 'create-key':
      return [
        store(({ disk, world }) => addNextKey(disk.keyring, `${disk.identity} ${world.now}`, world.now)),
        ...apply(),
      ]
    case 'fetch-key':
      return [store((server) => fetchKeyring(server, action.from)), ...apply()]
    case 'apply-key':
      return apply()
    case 'use-key':
      return [store(({ disk }) => activateNextKey(disk.keyring)), ...apply()]
    case 'drop-key':
      return [...apply(dropPreviousKey), store(({ disk }) => dropPreviousKey(disk.keyring))]
  }
}
