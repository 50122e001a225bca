import { z } from 'zod'
import { SCALAR_SETTINGS } from './scalar-settings.ts'

/** Access control is in no configuration file, for the same reason that it is in no restore. */
export const CONFIGURABLE_SETTINGS = SCALAR_SETTINGS.filter(({ restore }) => restore === 'adopt')

const MAX_ITEMS = 20_000
const namesSchema = z.array(z.string().max(253)).max(MAX_ITEMS)
const FUNCTION_NAMES: readonly string[] = [
  ...['netq_token', 'netq_labels', 'netq_limit', 'netq_settings'],
  ...['netq_put_credential', 'netq_del_credential', 'netq_del_device'],
  ...CONFIGURABLE_SETTINGS.map(({ redisFunction }) => redisFunction),
]

/** The argument of `netq_configure` (store/lua/configuration.lua). */
export const configurationEditSchema = z.object({
  guards: z
    .array(z.object({ hash: z.string().max(40), fields: namesSchema, isWhole: z.boolean(), digest: z.hex() }))
    .max(MAX_ITEMS),
  newDevices: namesSchema,
  calls: z.array(z.tuple([z.enum(FUNCTION_NAMES)], z.string())).max(MAX_ITEMS),
})

export type ConfigurationEdit = z.infer<typeof configurationEditSchema>
export type FunctionCall = ConfigurationEdit['calls'][number]
