import { z } from 'zod'
import { name } from '../messages/catalog.ts'
import { ip, servers } from './primitives.ts'
import { resolveProtocol } from './version.ts'

/**
 * What a Redis, its functions and a Sentinel answer an agent. In clear text anybody may be in their place, so
 * their answers are checked like those of the other servers (peer.ts).
 */

/** A number of a batch, as the functions write it. */
const number = z
  .string()
  .regex(/^\d{1,16}$/)
  .transform(Number)
  .pipe(z.int())

/** Addresses with spaces between; '' is none. */
const list = z
  .string()
  .max(100)
  .transform((text) => (text === '' ? [] : text.split(' ')))
  .pipe(servers)

/**
 * What the functions of store/lua/agents.lua and batch.lua answer: the status, the agent's mark, the servers
 * and the id of the cluster, and what else each says. Build f0105f5 says no more than these four.
 */
export const functionAnswer = z.tuple(
  [z.string().max(20), number, list, z.string().regex(/^[!-~]{0,100}$/)],
  z.string().max(20_000),
)
export type FunctionAnswer = z.infer<typeof functionAnswer>

/** Returns the protocol version of the store that sent this reply to `netq_hello`. */
export function parseStoreProtocol([, , , , feature, , , declared]: FunctionAnswer): number {
  return resolveProtocol(Number(declared), feature === 'push')
}

/** ROLE: of a master its replicas are counted, of a replica it is known whom it follows. */
export const roleAnswer = z.tuple([name], z.unknown()).transform(([role, follows, attached]) => ({
  role,
  follows: typeof follows === 'string' ? follows : undefined,
  replicas: Array.isArray(attached) ? attached.length : 0,
}))

/** SENTINEL GET-MASTER-ADDR-BY-NAME: the address, and the port. */
export const masterAnswer = z.tuple([ip], z.unknown())
