import { SITE_FAILURE_KINDS } from '../../protocol/values/site-failures.ts'
import {
  booleanSchema,
  createArraySchema,
  createEnumSchema,
  createObjectSchema,
  nullableStringSchema,
  openObjectSchema,
  stringSchema,
} from '../core/json-schema.ts'

export const SITE_PARAMETER = {
  name: 'site',
  in: 'query',
  required: false,
  description: 'ask these sites: `all`, or names separated by commas; each row then has `site`',
  schema: { ...stringSchema, minLength: 1 },
}

export const SITE_ROW_FIELDS = { site: { ...stringSchema, description: 'Only with `site`' } }

export const siteStatusComponent = createObjectSchema({
  site: stringSchema,
  local: booleanSchema,
  state: createEnumSchema('answered', 'no-match', ...SITE_FAILURE_KINDS),
  server: nullableStringSchema,
  problem: stringSchema,
  result: { ...openObjectSchema, description: "the keys of the site's own result that are not lists" },
})

export const SITE_RESULT_FIELDS = {
  complete: { ...booleanSchema, description: 'Only with `site`: false if the answer of a site is missing' },
  sites: {
    ...createArraySchema({ $ref: '#/components/schemas/SiteStatus' }),
    description: 'Only with `site`',
  },
}
