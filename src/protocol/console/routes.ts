/**
 * The console's own routes. console-api.ts has their types.
 * The browser bundle imports this file, so it imports nothing.
 */

export const CONSOLE_API_PREFIX = '/console/'

/** GET returns the ConsoleSession, POST logs in, and DELETE logs out. */
export const consoleSessionRoute = { path: '/console/session' } as const

/** GET, without a session: the ConsoleLoginMethods. */
export const consoleLoginMethodsRoute = { path: '/console/login' } as const

/** POST a SsoStartRequest. */
export const consoleSsoStartRoute = { path: '/console/sso/start' } as const

/** POST the `query` of the provider's redirect. Responds with a SsoSession. */
export const consoleSsoFinishRoute = { path: '/console/sso/finish' } as const

/** POST a ConsoleCommandRequest. */
export const consoleCommandRoute = { path: '/console/command' } as const

/** POST an AdminActionRequest. */
export const consoleActionRoute = { path: '/console/action' } as const

/** GET with `?word=...&word=...`: the ConsoleCompletion of the last word. */
export const consoleCompletionRoute = { path: '/console/completion' } as const

/** GET exports the configuration, and POST applies an ApplyRequest. */
export const consoleConfigurationRoute = { path: '/console/configuration' } as const

/** GET the JSON Schema of the configuration. */
export const consoleSchemaRoute = { path: '/console/configuration/schema' } as const

/** GET the ConsoleClusterStatus. */
export const consoleClusterRoute = { path: '/console/cluster' } as const

/** GET the ConsoleMasterChanges. */
export const consoleMasterChangesRoute = { path: '/console/changes' } as const
