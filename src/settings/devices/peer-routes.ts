import { z } from 'zod'
import { safeNameSchema } from '../../base/messages/schemas.ts'
import { credentialSchema } from './credential.ts'
import { deviceSchema } from './schema.ts'

const deviceEditSchema = z.discriminatedUnion('do', [
  z.object({ do: z.literal('put-credential'), credential: credentialSchema }),
  // Without `mayMove`, a device of that name at another address is left as it is.
  z.object({
    do: z.literal('put-device'),
    device: deviceSchema,
    mayMove: z.boolean(),
    /** The `created` of the record that is replaced, or 0 for none. With another, nothing is stored. */
    replaces: z.number().optional(),
  }),
  z.object({ do: z.enum(['del-credential', 'del-device']), name: z.string().max(253) }),
])

/** store/lua/devices.lua explains the outcomes. `others` names the devices that are in the way or held. */
export const deviceEditResultSchema = z.object({
  outcome: z.enum([
    ...['ADDED', 'UPDATED', 'DELETED', 'UNKNOWN', 'FULL'],
    ...['USED', 'NOCREDENTIAL', 'AGENT', 'ADDRESS', 'NAME', 'CHANGED'],
  ] as const),
  others: z.array(safeNameSchema),
})

/** Forwards a change of a device or a credential to the master. */
export const deviceWriteRoute = {
  path: '/v1/settings/devices',
  request: deviceEditSchema,
  response: deviceEditResultSchema,
}
