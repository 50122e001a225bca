import { z } from 'zod'
import { tokenReferenceSchema } from '../../protocol/access/token-use.ts'
import { ipSchema } from '../../protocol/values/schemas.ts'
import { apiTokenSetting } from './schema.ts'

/** Tells the master when, and from where, tokens were last used. */
export const tokenUseWriteRoute = {
  path: '/v1/token-use',
  request: z.object({
    uses: z
      .array(tokenReferenceSchema.extend({ at: z.int().min(0), address: ipSchema }))
      .max(apiTokenSetting.maxRecords),
  }),
  response: z.object({}),
}
