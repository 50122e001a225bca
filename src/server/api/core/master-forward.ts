import type { FastifyReply } from 'fastify'
import { ApiError, apiErrors } from '../../../model/messages/errors.ts'
import { formatWarnings, queryWarnings } from '../../../model/messages/warnings.ts'
import { type ClusterView, type JsonRequest, WARNING_HEADER } from '../../../model/protocol/local-api.ts'
import { buildStoreKeys } from '../../../store/client/keys.ts'
import type { StoreHandle } from '../../../store/client/local-connection.ts'
import { buildReplicaWarnings } from '../../../store/read/staleness.ts'
import type { PeerClient } from '../../peers/client.ts'
import type { CommandDeps } from './deps.ts'

/**
 * What operators set for all servers (tokens, enrolment, limits, clear text) is kept in the store: the master
 * writes it, and every server shows its own copy.
 */

/** The store, as the server that writes or shows it has it. */
export type LocalStoreDeps = Pick<CommandDeps, 'controller' | 'local'>

export interface MasterForwardDeps extends LocalStoreDeps, Pick<CommandDeps, 'self' | 'peers'> {
  view(): Promise<ClusterView>
}

/** Has this master do it: here if it is this server, else through its cts-auth. Rejects with a sentence. */
export function runOnServer<T>(
  { self, peers }: Pick<MasterForwardDeps, 'self' | 'peers'>,
  master: string,
  runLocally: () => Promise<T>,
  runRemotely: (peers: PeerClient, master: string) => Promise<T>,
): Promise<T> {
  return master === self || !peers ? runLocally() : runRemotely(peers, master)
}

/** The same of the master that there is now. Throws Declined if there is none. */
export async function runOnMaster<T>(
  deps: MasterForwardDeps,
  runLocally: () => Promise<T>,
  runRemotely: (peers: PeerClient, master: string) => Promise<T>,
): Promise<T> {
  const { self, formed, servers } = await deps.view()
  const master = formed ? servers.find(({ role }) => role === 'master')?.server : self
  if (master === undefined) throw new ApiError(apiErrors.create('nobody-to-keep-it'))
  return runOnServer(deps, master, runLocally, runRemotely)
}

/** How many servers are to have what the master keeps: one of the others has to confirm it. */
export async function fetchClusterSize({ controller }: Pick<LocalStoreDeps, 'controller'>): Promise<number> {
  const { desired } = await controller.report()
  return desired?.formed ? desired.order.length : 1
}

/** This server's copy of the store. Rejects if its Redis does not answer. */
export async function openLocalStore({ local, controller }: LocalStoreDeps): Promise<StoreHandle> {
  return { redis: await local.redis(), keys: buildStoreKeys(controller.secrets.prefix) }
}

/** Answers from this server's copy, and says so where that is too old to be believed. */
export async function replyFromLocalStore(
  { controller }: Pick<LocalStoreDeps, 'controller'>,
  reply: FastifyReply,
  request: JsonRequest | undefined,
  view: { readonly json: () => object; readonly text: () => string },
): Promise<object> {
  const { redis } = await controller.report()
  const replicaWarnings = redis
    ? buildReplicaWarnings({ ...redis, isMaster: redis.role === 'master' }, Date.now())
    : []
  if (request?.json) return { ...view.json(), notes: replicaWarnings.map(queryWarnings.toMessage) }
  if (replicaWarnings.length > 0)
    reply.header(WARNING_HEADER, encodeURIComponent(formatWarnings(replicaWarnings)))
  return reply.type('text/plain').send(view.text())
}
