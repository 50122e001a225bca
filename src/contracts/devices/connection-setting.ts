import * as z from 'zod'
import { safeTextSchema } from '../schemas.ts'

/** A connection variable of an inventory. It is ignored unless the device's driver has its transport. */
export const connectionSettingSchema = z.object({
  name: safeTextSchema,
  transport: z.enum(['ssh', 'eapi']).optional(),
  port: z.string().max(1000).optional(),
  jump: z.string().max(1000).optional(),
})
export type ConnectionSetting = z.infer<typeof connectionSettingSchema>
