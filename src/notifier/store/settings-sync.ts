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
import { type MasterStore, type NotifierStore, VersionConflictError } from './notifier-store.ts'

/** What is to be done where netq.yml and the store are compared with what they last agreed on. */
export type SyncAction = 'nothing' | 'agree' | 'publish' | 'adopt' | 'conflict'

/**
 * Whichever of the two differs from what they agreed on was changed; if both were, they are in conflict.
 * @param file the notifier's sections of this server's netq.yml ('' for none)
 * @param shared those in the store; undefined if nobody has published any
 * @param agreed digest of what both were at last; '' at first
 */
export function decideSyncAction(file: string, shared: string | undefined, agreed: string): SyncAction {
  if (file === (shared ?? '')) return toDigest(file) === agreed ? 'nothing' : 'agree'
  if (shared === undefined) return 'publish'
  if (toDigest(file) === agreed || (file === '' && agreed === '')) return 'adopt'
  return toDigest(shared) === agreed ? 'publish' : 'conflict'
}

/** What was read of this server at one moment. `file`: its netq.yml, '' if there is none. */
type LocalState = { readonly agreed: string; readonly file: string } | { readonly problem: unknown }

/** Those in the store are right and in force; what is wrong is that the file does not show them. */
class FileWriteError extends Error {}

/**
 * Keeps the notifier's sections of this server's netq.yml and the settings in the store, by which all servers
 * work, the same: the file is where an operator may change them by hand. In a conflict the store wins, and
 * the file is kept beside. cts-auth does so on every server, and nobody else: it alone may write there
 * (decision 16).
 */
export class NotifierSettingsSync {
  private readonly paths: Paths
  private readonly log: Log
  private lastSync: Promise<unknown> = Promise.resolve()
  /**
   * What was found when there were no settings anywhere, and nothing to do: most servers' lot for most of
   * their life. To read and to agree again at each look was a fifth of what cts-auth did at rest.
   */
  private idleFingerprint: string | undefined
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
    const run = this.lastSync.catch(() => {}).then(() => this.syncOnce(local, master))
    this.lastSync = run
    return run
  }

  private async syncOnce(local: NotifierStore, master: () => Promise<MasterStore>): Promise<void> {
    // Before the store, as an older version's notifier may be writing what it found there: what it has
    // written is then never older than what is found here, and not taken for an operator's change back to it.
    const localState = this.readLocalState()
    const { version, text } = await local.settings()
    const shared = version > 0 ? text : undefined
    try {
      await this.reconcile(localState, shared, (file) => this.publish(master, version, file))
      this.reportErrors([])
    } catch (error) {
      this.reportErrors(...this.describeError(error))
    }
  }

  /** Makes file and store the same. */
  private async reconcile(
    localState: LocalState,
    shared: string | undefined,
    publish: (file: string) => Promise<void>,
  ): Promise<void> {
    if ('problem' in localState) throw localState.problem
    const fingerprint = JSON.stringify([localState, shared])
    if (fingerprint === this.idleFingerprint) return
    this.idleFingerprint = undefined
    const { sections } = await parseNotifierSections(localState.file, this.paths.netqConfig)
    const file = serializeSections(sections)
    // A file that is gone or has nothing in it was lost, or cut short by a full disk: nobody's wish.
    const action = decideSyncAction(file, shared, localState.file === '' ? '' : localState.agreed)
    if (action === 'agree') this.saveSyncedDigest(file)
    if (action === 'publish') await publish(file)
    try {
      if (action === 'conflict') this.saveConflictingFile()
      if (action === 'conflict' || action === 'adopt') await this.write(shared!)
      if (file !== '') this.restrictPermissions()
      else if (action === 'nothing' || action === 'agree') this.idleFingerprint = fingerprint
    } catch (error) {
      throw error instanceof ConfigError ? error : new FileWriteError(errorMessage(error))
    }
  }

  private readLocalState(): LocalState {
    try {
      return { agreed: this.readSyncedDigest(), file: readFileIfExists(this.paths.netqConfig) ?? '' }
    } catch (problem) {
      return { problem }
    }
  }

  private describeError(error: unknown): [mistakes: readonly string[], so: string] {
    const { netqConfig } = this.paths
    const unchanged = 'The previous notifier settings remain in effect until this is fixed.'
    if (error instanceof ConfigError) return [error.lines, unchanged]
    if (!(error instanceof FileWriteError)) {
      const reason = `could not be synchronized with the cluster settings: ${errorMessage(error)}`
      return [[`${netqConfig} ${reason}`], unchanged]
    }
    const consequence = 'The cluster settings are in effect; writing the file will be retried.'
    return [[`${netqConfig} could not be written: ${error.message}`], consequence]
  }

  private reportErrors(errors: readonly string[], consequence = ''): void {
    if (errors.length > 0 && errors.join() !== this.errors.join())
      for (const line of [...errors, consequence]) this.log.error(line)
    this.errors = errors
  }

  private async publish(master: () => Promise<MasterStore>, version: number, text: string): Promise<void> {
    try {
      const newVersion = await (await master()).publish(version, text)
      this.saveSyncedDigest(text)
      this.log.info(
        `${this.paths.netqConfig} changed; published its notifier settings to all servers (version ${newVersion})`,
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
    const updated = await replaceNotifierSections(text ?? '', sections)
    const target = text === undefined ? path : realpathSync(path)
    replaceFile(target, updated, text === undefined ? FILE_MODE : toRestrictedMode(statSync(target).mode))
    this.saveSyncedDigest(shared)
    this.log.info(`${path}: updated the notifier sections from the cluster settings`)
    this.restrictPermissions()
  }

  /**
   * Webhooks and keys are nobody's business but the services', which find their own settings in the same
   * file.
   */
  private restrictPermissions(): void {
    const group = readServiceAccount(this.paths)?.gid
    const target = realpathSync(this.paths.netqConfig)
    const { mode, uid, gid } = statSync(target)
    if (group !== undefined && gid !== group) chownSync(target, uid, group)
    if ((mode & 0o777) !== toRestrictedMode(mode)) chmodSync(target, toRestrictedMode(mode))
  }

  private saveConflictingFile(): void {
    const { netqConfig } = this.paths
    const backupPath = `${netqConfig}.${new Date().toISOString().slice(0, 19).replace(/[-:]/g, '')}`
    replaceFile(backupPath, readFileIfExists(netqConfig) ?? '', 0o600)
    this.log.warning(
      `${netqConfig} conflicts with a notifier change made on another server; using that change and saving this file as ${backupPath}`,
    )
  }

  private readSyncedDigest(): string {
    return readFileIfExists(this.paths.notifierAgreed) ?? ''
  }

  private saveSyncedDigest(text: string): void {
    replaceFile(this.paths.notifierAgreed, toDigest(text))
  }
}

/** Of a file that holds keys of receivers. */
const FILE_MODE = 0o640
const toRestrictedMode = (mode: number) => (mode & 0o760) | FILE_MODE

/** The settings in force by a store. */
export async function readNotifierSettings(store: NotifierStore): Promise<NotifierSettings> {
  return parseStoredSettings((await store.settings()).text)
}

/** Sections as they are kept in the store: JSON, '' for none, and the same text for the same meaning. */
export function serializeSections(sections: NotifierSections): string {
  const sortKeys = (_key: string, value: unknown) =>
    typeof value === 'object' && value !== null && !Array.isArray(value)
      ? Object.fromEntries(
          Object.entries(value).sort(([a], [b]) => getKeyRank(a) - getKeyRank(b) || (a < b ? -1 : 1)),
        )
      : value
  return Object.keys(sections).length === 0 ? '' : JSON.stringify(sections, sortKeys)
}

/** Keys that a reader of netq.yml looks for first are first. */
const getKeyRank = (key: string) => ['name', 'type'].indexOf(key) >>> 0

/** Of a text of the store, which was valid when it was published (JSON is YAML). */
export async function parseStoredSettings(text: string): Promise<NotifierSettings> {
  return (await parseNotifierSections(text, 'the cluster settings')).settings
}

/** Of such a text: the names of all receivers. */
export async function parseReceiverNames(text: string): Promise<string[]> {
  return listReceivers(await parseStoredSettings(text)).map(({ name }) => name)
}

function toDigest(text: string): string {
  return createHash('sha256').update(text).digest('hex')
}
