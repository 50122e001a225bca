/** Who may use the data in Redis: any client that knows the key prefix, or only agents that log in. */
export const STORE_ACCESS_MODES = ['open', 'enrolled'] as const
export type StoreAccessMode = (typeof STORE_ACCESS_MODES)[number]

/** The owner of a hostname whose agent was revoked (store/lua/logins.lua). */
export const REVOKED_OWNER = 'revoked'
