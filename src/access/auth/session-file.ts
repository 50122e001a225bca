import { randomBytes } from 'node:crypto'
import { rmSync } from 'node:fs'
import { z } from 'zod'
import { replaceFile } from '../../base/platform/files.ts'
import { errorMessage, type Logger } from '../../base/platform/log.ts'
import { readVersionedFile } from '../../base/platform/versioned-files.ts'
import { revokedSession } from '../../protocol/cluster/server-report.ts'
import { optionalField, parseJsonWithSchema, type SchemaOutput } from '../../protocol/values/schemas.ts'

const watchedSession = z.object({
  id: z.string(),
  until: z.number(),
  user: z.string(),
  address: z.string().optional(),
  baseline: z.object({ uid: z.number().nullable(), isLocal: z.boolean(), isPasswordLocked: z.boolean() }),
  /** Since when the account's status has been unknown, in epoch milliseconds. */
  unknownSince: optionalField(z.number()),
})
/** A session whose password this server verified. It does not include the token. */
export type WatchedSession = SchemaOutput<typeof watchedSession>

const sessionState = z.object({
  monitorId: z.string(),
  watched: z.array(watchedSession),
  loggedOut: z.array(revokedSession),
})
type SessionState = SchemaOutput<typeof sessionState>

/**
 * Keeps the watched and the ended sessions across restarts. If the file is lost, the monitor ID changes with
 * it, which tells all servers that nobody watches the earlier sessions.
 */
export class SessionFile {
  private readonly path: string
  private readonly log: Logger
  private savedText: string | undefined
  private hasFailed = false

  constructor(path: string, log: Logger) {
    this.path = path
    this.log = log
  }

  load(): SessionState {
    try {
      this.savedText = readVersionedFile('console-sessions', this.path)
      if (this.savedText !== undefined) return parseJsonWithSchema(sessionState, this.savedText, 'the file')
    } catch (error) {
      this.log.warning(`ignoring ${this.path}: ${errorMessage(error)}`)
    }
    const state = { monitorId: randomBytes(9).toString('base64url'), watched: [], loggedOut: [] }
    // An empty state needs no file.
    this.savedText ??= JSON.stringify(state)
    return state
  }

  /** Never throws: operators need the console on a full disk too. */
  save(state: SessionState): void {
    const text = JSON.stringify(state)
    if (text === this.savedText) return
    try {
      replaceFile(this.path, text, 0o600)
      this.savedText = text
      this.hasFailed = false
    } catch (error) {
      if (!this.hasFailed) this.log.warning(`cannot save the console sessions: ${errorMessage(error)}`)
      this.savedText = undefined
      this.hasFailed = true
      this.removeOutdatedFile()
    }
  }

  private removeOutdatedFile(): void {
    try {
      rmSync(this.path, { force: true })
    } catch {
      // The next save tries again.
    }
  }
}
