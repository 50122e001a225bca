import { defineScalarSetting } from '../framework/scalar-setting.ts'

/** Who may use the data in Redis: any client that knows the key prefix, or only agents that log in. */
export const STORE_ACCESS_MODES = ['open', 'enrolled'] as const
export type StoreAccessMode = (typeof STORE_ACCESS_MODES)[number]

/** The owner of a hostname whose agent was revoked (store/lua/logins.lua). */
export const REVOKED_OWNER = 'revoked'

export const storeAccessSetting = defineScalarSetting({
  name: 'store-access',
  restore: 'never',
  values: STORE_ACCESS_MODES,
  default: 'open',
  fallback: 'enrolled',
  commands: {
    set: 'Set who may write to Redis: any client that knows the key prefix, or only agents that log in',
    show: 'Show whether agents must log in to Redis, and which of them cannot',
    example: 'enrolled',
  },
  guide: 'operations/access.md',
})
