import { z } from 'zod'
import { MAX_ADDRESS_RANGES_CHARS } from '../agent/monitored-addresses.ts'
import { ipSchema, safeNameSchema, serverListSchema } from '../values/schemas.ts'

/**
 * The schemas of the replies that an agent gets from Redis, its functions and Sentinel. Any host can
 * answer a first contact, so these replies are validated like those of peers.
 */

/** A batch sequence number, which the Lua functions return as a string. */
const sequenceNumber = z
  .string()
  .regex(/^\d{1,16}$/)
  .transform(Number)
  .pipe(z.int())

/** Space-separated addresses, or '' for none. An IPv6 address has up to 39 characters. */
const addressList = z
  .string()
  .max(3 * 40)
  .transform((text) => (text === '' ? [] : text.split(' ')))
  .pipe(serverListSchema)

/**
 * The reply of the functions in store/lua/agent-sessions.lua and batch.lua: the status, the last applied
 * sequence number, the servers and the cluster ID. Further fields depend on the function.
 */
export const luaFunctionReplySchema = z.tuple(
  [z.string().max(20), sequenceNumber, addressList, z.string().regex(/^[!-~]{0,100}$/)],
  // The longest field is the monitored addresses with their version.
  z.string().max(MAX_ADDRESS_RANGES_CHARS + 100),
)
export type LuaFunctionReply = z.infer<typeof luaFunctionReplySchema>

/** An address, or a hostname as Sentinel reports it with `announce-hostnames`. */
const hostSchema = z.union([ipSchema, z.string().regex(/^\w[\w.-]{0,253}$/)], 'Invalid address or hostname')

/** The reply to ROLE: the replica count of a master, or the master of a replica and its link state. */
export const redisRoleReplySchema = z
  .tuple([safeNameSchema], z.unknown())
  .transform(([role, follows, attached, linkState]) => ({
    role,
    follows: hostSchema.safeParse(follows).data,
    isLinked: linkState === 'connected',
    replicas: Array.isArray(attached) ? attached.length : 0,
  }))

/** The reply to SENTINEL GET-MASTER-ADDR-BY-NAME: the host and the port. */
export const masterAddressReplySchema = z.tuple([hostSchema], z.unknown())
