import { z } from 'zod'
import { safeName } from '../messages/catalog.ts'
import { ipv4Schema, serverListSchema } from '../schemas.ts'
import { resolveProtocol } from './version.ts'

/**
 * What a Redis, its functions and a Sentinel answer an agent. In clear text anybody may be in their place, so
 * their answers are checked like those of the other servers (peer.ts).
 */

/** A number of a batch, as the functions write it. */
const sequenceNumber = z
  .string()
  .regex(/^\d{1,16}$/)
  .transform(Number)
  .pipe(z.int())

/** Addresses with spaces between; '' is none. */
const addressList = z
  .string()
  .max(100)
  .transform((text) => (text === '' ? [] : text.split(' ')))
  .pipe(serverListSchema)

/**
 * What the functions of store/lua/agents.lua and batch.lua answer: the status, the agent's mark, the servers
 * and the id of the cluster, and what else each says. Build f0105f5 says no more than these four.
 */
export const functionReplySchema = z.tuple(
  [z.string().max(20), sequenceNumber, addressList, z.string().regex(/^[!-~]{0,100}$/)],
  z.string().max(20_000),
)
export type FunctionReply = z.infer<typeof functionReplySchema>

/** Returns the protocol version of the store that sent this reply to `netq_hello`. */
export function parseStoreProtocol([, , , , feature, , , declared]: FunctionReply): number {
  return resolveProtocol(Number(declared), feature === 'push')
}

/** ROLE: of a master its replicas are counted, of a replica it is known whom it follows. */
export const roleReplySchema = z.tuple([safeName], z.unknown()).transform(([role, follows, attached]) => ({
  role,
  follows: typeof follows === 'string' ? follows : undefined,
  replicas: Array.isArray(attached) ? attached.length : 0,
}))

/** SENTINEL GET-MASTER-ADDR-BY-NAME: the address, and the port. */
export const masterAddressReplySchema = z.tuple([ipv4Schema], z.unknown())
