/**
 * A route is declared once, as a constant in a file `routes.ts` beside its function. The server registers it
 * with `serveRoute`, and clients call it with `callRoute`.
 *
 * The CLI loads these files at startup, so they must not load zod: a schema is a function that receives it.
 * A declaration is a plain object with `satisfies`, so that a bundle keeps only those that it uses.
 */

import type { z } from 'zod'
import type { ErrorValue } from '../messages/errors.ts'
import type { UserRole } from '../values/roles.ts'

export type Zod = typeof z

/** A request between netq's own programs: a POST with a JSON body. */
export interface Route {
  /** Other releases and scripts call it, so it never changes. */
  readonly path: string
  /**
   * Validates the body before the handler runs. It must accept what the last release sends, and may leave out
   * `RequestFlags`.
   */
  schema?(zod: Zod): z.ZodType
  /**
   * The error for a body that fails the schema, or the words that begin the error `malformed`, which then
   * names the field. The default is `invalid request`.
   */
  readonly invalid?: string | ErrorValue
  /** Replaces the server's limit. */
  readonly maxBodyBytes?: number
}

/** Options that the CLI adds to any command. Handlers read them from the body as it was sent. */
export interface RequestFlags {
  readonly json?: boolean
  /** Confirms a command that otherwise only prints its plan. */
  readonly yes?: boolean
  readonly dryRun?: boolean
}

/**
 * Who may use a route of the admin API. An administrator may use all of them.
 * - `public`: every local user. Only for the cluster's health, which port 9003 serves to anyone too.
 * - `reader`: netq's groups and its own daemons. These requests change nothing, and are not audited.
 * - `operator`: the group netq-operator, and console users with that role.
 * - `service`: netq's own daemons, whose requests are not audited.
 */
export type RouteRole = 'public' | 'service' | UserRole

/** A route of cts-auth's admin API. access/auth/authorize.ts enforces and audits it. */
export interface AdminRoute extends Route {
  readonly role: RouteRole
  /** The command's name in the audit log and in a refusal. The default is the path. */
  readonly auditName?: string
  /** For a route that serves several commands: the audit name that the unvalidated body selects. */
  selectAuditName?(body: Readonly<Record<string, unknown>>): string | undefined
  /** For a route that serves several commands: true if the unvalidated body selects one for readers. */
  isReaderRequest?(body: Readonly<Record<string, unknown>>): boolean
  /** It changes nothing, so only denials are audited. */
  readonly isReadOnly?: true
  /** It changes nothing if the body has `dryRun`. On any other route, that flag proves nothing. */
  readonly hasDryRun?: true
  /** It contacts another system, or stores a setting that would, so a restore drill refuses it. */
  readonly contactsOthers?: true
}

/** What a client sends. */
export type RouteBody<R extends Route> = R extends { schema(zod: Zod): infer Schema }
  ? z.input<Schema>
  : object

/** What the handler receives, after validation. */
export type RouteInput<R extends Route> = R extends { schema(zod: Zod): infer Schema }
  ? z.output<Schema>
  : unknown

/**
 * The fields with which netqd passes on a change from the REST API. They carry the token itself, so that no
 * process of the service user can invent a name.
 */
export const describeTokenCaller = (zod: Zod) => ({
  token: zod.string().max(200),
  address: zod.string().max(100),
})
