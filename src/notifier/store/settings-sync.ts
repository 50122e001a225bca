import { createHash } from 'node:crypto'
import { chmodSync, chownSync, realpathSync, statSync } from 'node:fs'
import { ConfigError } from '../../config/yml-file.ts'
import { readServiceAccount } from '../../platform/accounts.ts'
import { readFileIfExists, replaceFile } from '../../platform/files.ts'
import { errorMessage, type Log } from '../../platform/log.ts'
import type { Paths } from '../../platform/paths.ts'
import { listReceivers } from '../channels/index.ts'
import {
  type NotifierSections,
  type NotifierSettings,
  parseNotifierSections,
  replaceNotifierSections,
} from '../config/parse.ts'
import { type MasterStore, type NotifierStore, VersionConflictError } from './store.ts'

/** What is to be done where netq.yml and the store are compared with what they last agreed on. */
export type SyncAction = 'nothing' | 'agree' | 'publish' | 'adopt' | 'conflict'

/**
 * Whichever of the two differs from what they agreed on was changed; if both were, they are in conflict.
 * @param file the notifier's sections of this server's netq.yml ('' for none)
 * @param shared those in the store; undefined if nobody has published any
 * @param agreed digest of what both were at last; '' at first
 */
export function decideSyncAction(file: string, shared: string | undefined, agreed: string): SyncAction {
  if (file === (shared ?? '')) return digest(file) === agreed ? 'nothing' : 'agree'
  if (shared === undefined) return 'publish'
  if (digest(file) === agreed || (file === '' && agreed === '')) return 'adopt'
  return digest(shared) === agreed ? 'publish' : 'conflict'
}

/** What was read of this server at one moment. `file`: its netq.yml, '' if there is none. */
type Seen = { readonly agreed: string; readonly file: string } | { readonly problem: unknown }

/** Those in the store are right and in force; what is wrong is that the file does not show them. */
class NotWritten extends Error {}

/**
 * Keeps the notifier's sections of this server's netq.yml and the settings in the store, by which all servers
 * work, the same: the file is where an operator may change them by hand. In a conflict the store wins, and
 * the file is kept beside. cts-auth does so on every server, and nobody else: it alone may write there
 * (decision 16).
 */
export class NotifierSettingsSync {
  private readonly paths: Paths
  private readonly log: Log
  private last: Promise<unknown> = Promise.resolve()
  /**
   * What was found when there were no settings anywhere, and nothing to do: most servers' lot for most of
   * their life. To read and to agree again at each look was a fifth of what cts-auth did at rest.
   */
  private settled: string | undefined
  /** What is wrong with the file, one line a mistake; the settings in the store then stay in force. */
  errors: readonly string[] = []

  constructor(paths: Paths, log: Log) {
    this.paths = paths
    this.log = log
  }

  /**
   * One look, after those that are under way. Rejects only if the store does not answer: with whatever else
   * is wrong, a file that cannot be read or written for one, the settings in the store are in force, and
   * `mistakes` says what.
   * @param local the store of this server
   * @param master finds the store where changes are published
   */
  sync(local: NotifierStore, master: () => Promise<MasterStore>): Promise<void> {
    const look = this.last.catch(() => {}).then(() => this.compare(local, master))
    this.last = look
    return look
  }

  private async compare(local: NotifierStore, master: () => Promise<MasterStore>): Promise<void> {
    // Before the store, as an older version's notifier may be writing what it found there: what it has
    // written is then never older than what is found here, and not taken for an operator's change back to it.
    const seen = this.seen()
    const { version, text } = await local.settings()
    const shared = version > 0 ? text : undefined
    try {
      await this.follow(seen, shared, (file) => this.publish(master, version, file))
      this.complain([])
    } catch (error) {
      this.complain(...this.wordsFor(error))
    }
  }

  /** Makes file and store the same. */
  private async follow(
    seen: Seen,
    shared: string | undefined,
    publish: (file: string) => Promise<void>,
  ): Promise<void> {
    if ('problem' in seen) throw seen.problem
    const found = JSON.stringify([seen, shared])
    if (found === this.settled) return
    this.settled = undefined
    const { sections } = await parseNotifierSections(seen.file, this.paths.netqConfig)
    const file = serializeSections(sections)
    // A file that is gone or has nothing in it was lost, or cut short by a full disk: nobody's wish.
    const step = decideSyncAction(file, shared, seen.file === '' ? '' : seen.agreed)
    if (step === 'agree') this.agree(file)
    if (step === 'publish') await publish(file)
    try {
      if (step === 'conflict') this.keepBeside()
      if (step === 'conflict' || step === 'adopt') await this.write(shared!)
      if (file !== '') this.guard()
      else if (step === 'nothing' || step === 'agree') this.settled = found
    } catch (error) {
      throw error instanceof ConfigError ? error : new NotWritten(errorMessage(error))
    }
  }

  private seen(): Seen {
    try {
      return { agreed: this.agreed(), file: readFileIfExists(this.paths.netqConfig) ?? '' }
    } catch (problem) {
      return { problem }
    }
  }

  private wordsFor(error: unknown): [mistakes: readonly string[], so: string] {
    const { netqConfig } = this.paths
    const asBefore = 'The previous notifier settings remain in effect until this is fixed.'
    if (error instanceof ConfigError) return [error.lines, asBefore]
    if (!(error instanceof NotWritten)) {
      const why = `could not be synchronized with the cluster settings: ${errorMessage(error)}`
      return [[`${netqConfig} ${why}`], asBefore]
    }
    const so = 'The cluster settings are in effect; writing the file will be retried.'
    return [[`${netqConfig} could not be written: ${error.message}`], so]
  }

  private complain(mistakes: readonly string[], so = ''): void {
    if (mistakes.length > 0 && mistakes.join() !== this.errors.join())
      for (const line of [...mistakes, so]) this.log.error(line)
    this.errors = mistakes
  }

  private async publish(master: () => Promise<MasterStore>, version: number, text: string): Promise<void> {
    try {
      const made = await (await master()).publish(version, text)
      this.agree(text)
      this.log.info(
        `${this.paths.netqConfig} changed; published its notifier settings to all servers (version ${made})`,
      )
    } catch (error) {
      // The next look finds what the others published, and decides again.
      if (!(error instanceof VersionConflictError)) throw error
    }
  }

  private async write(shared: string): Promise<void> {
    const path = this.paths.netqConfig
    const text = readFileIfExists(path)
    const sections = (shared === '' ? {} : JSON.parse(shared)) as NotifierSections
    const fresh = await replaceNotifierSections(text ?? '', sections)
    const target = text === undefined ? path : realpathSync(path)
    replaceFile(target, fresh, text === undefined ? MODE : modeFor(statSync(target).mode))
    this.agree(shared)
    this.log.info(`${path}: updated the notifier sections from the cluster settings`)
    this.guard()
  }

  /**
   * Webhooks and keys are nobody's business but the services', which find their own settings in the same
   * file.
   */
  private guard(): void {
    const group = readServiceAccount(this.paths)?.gid
    const target = realpathSync(this.paths.netqConfig)
    const { mode, uid, gid } = statSync(target)
    if (group !== undefined && gid !== group) chownSync(target, uid, group)
    if ((mode & 0o777) !== modeFor(mode)) chmodSync(target, modeFor(mode))
  }

  private keepBeside(): void {
    const { netqConfig } = this.paths
    const kept = `${netqConfig}.${new Date().toISOString().slice(0, 19).replace(/[-:]/g, '')}`
    replaceFile(kept, readFileIfExists(netqConfig) ?? '', 0o600)
    this.log.warning(
      `${netqConfig} conflicts with a notifier change made on another server; using that change and saving this file as ${kept}`,
    )
  }

  private agreed(): string {
    return readFileIfExists(this.paths.notifierAgreed) ?? ''
  }

  private agree(text: string): void {
    replaceFile(this.paths.notifierAgreed, digest(text))
  }
}

/** Of a file that holds keys of receivers. */
const MODE = 0o640
const modeFor = (mode: number) => (mode & 0o760) | MODE

/** The settings in force by a store. */
export async function readNotifierSettings(store: NotifierStore): Promise<NotifierSettings> {
  return parseStoredSettings((await store.settings()).text)
}

/** Sections as they are kept in the store: JSON, '' for none, and the same text for the same meaning. */
export function serializeSections(sections: NotifierSections): string {
  const inOrder = (_key: string, value: unknown) =>
    typeof value === 'object' && value !== null && !Array.isArray(value)
      ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => rank(a) - rank(b) || (a < b ? -1 : 1)))
      : value
  return Object.keys(sections).length === 0 ? '' : JSON.stringify(sections, inOrder)
}

/** Keys that a reader of netq.yml looks for first are first. */
const rank = (key: string) => ['name', 'type'].indexOf(key) >>> 0

/** Of a text of the store, which was valid when it was published (JSON is YAML). */
export async function parseStoredSettings(text: string): Promise<NotifierSettings> {
  return (await parseNotifierSections(text, 'the cluster settings')).settings
}

/** Of such a text: the names of all receivers. */
export async function parseReceiverNames(text: string): Promise<string[]> {
  return listReceivers(await parseStoredSettings(text)).map(({ name }) => name)
}

function digest(text: string): string {
  return createHash('sha256').update(text).digest('hex')
}
