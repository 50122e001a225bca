import { createHash } from 'node:crypto'
import { chmodSync, chownSync, realpathSync, statSync } from 'node:fs'
import { ConfigError } from '../../base/config/config-error.ts'
import { readUserTextIfExists } from '../../base/config/text-decoding.ts'
import { readServiceAccount } from '../../base/platform/accounts.ts'
import { readBytesIfExists, readFileIfExists, replaceFile } from '../../base/platform/files.ts'
import {
  describeUnexpectedError,
  errorMessage,
  isProgrammingError,
  type Logger,
} from '../../base/platform/log.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { isJsonObject } from '../../base/text/parse/json.ts'
import { listReceivers } from '../channels/index.ts'
import { keepSeverities } from '../config/kept-severity.ts'
import {
  type NotifierSections,
  type NotifierSettings,
  parseNotifierSections,
  replaceNotifierSections,
  requireResolvedSecrets,
} from '../config/parse.ts'
import type { NotifierStore } from './notifier-store.ts'

/** Stores the settings that follow `version`. Resolves to false if that is no longer the latest. */
type SettingsPublisher = (version: number, text: string) => Promise<boolean>

export type SettingsSyncAction = 'nothing' | 'agree' | 'publish' | 'adopt' | 'conflict'

/**
 * Does a three-way comparison. The side that differs from the last synchronized state has changed; if both
 * differ, they conflict.
 * @param file the notifier sections of the local netq.yml, or '' if it has none
 * @param shared the sections in the store, or undefined if none were published
 * @param agreed the digest of the last synchronized state, initially ''
 */
export function decideSyncAction(
  file: string,
  shared: string | undefined,
  agreed: string,
): SettingsSyncAction {
  if (file === (shared ?? '')) return toDigest(file) === agreed ? 'nothing' : 'agree'
  if (shared === undefined) return 'publish'
  if (toDigest(file) === agreed || (file === '' && agreed === '')) return 'adopt'
  return toDigest(shared) === agreed ? 'publish' : 'conflict'
}

/** The local netq.yml ('' if missing) and the last synchronized digest, or the error from reading them. */
type LocalState = { readonly agreed: string; readonly file: string } | { readonly problem: unknown }

/** The stored settings are valid and in effect, but netq.yml could not be updated. */
class FileWriteError extends Error {}

/**
 * Synchronizes the notifier sections of the local netq.yml, which operators may edit, with the cluster-wide
 * settings in the store. On a conflict, the store wins and the file is backed up. It runs in cts-auth, the
 * only process allowed to write the file (decision 16).
 */
export class NotifierSettingsSync {
  private readonly paths: InstallPaths
  private readonly log: Logger
  private readonly onFilePublished: (version: number) => void
  private lastSync: Promise<unknown> = Promise.resolve()
  /** True if the last sync has failed for another reason than a mistake in the file. */
  needsRetry = false
  /** The problems with the file, one line each. The stored settings stay in effect meanwhile. */
  errors: readonly string[] = []
  /** The doubtful settings in the file, one line each. */
  warnings: readonly string[] = []

  /** @param onFilePublished called with the new version when an edit of the file has taken effect */
  constructor(paths: InstallPaths, log: Logger, onFilePublished: (version: number) => void = () => {}) {
    this.onFilePublished = onFilePublished
    this.paths = paths
    this.log = log
  }

  /**
   * Runs one sync after any that are in progress. Rejects only if the local store is unreachable; other
   * failures are reported in `errors`.
   */
  sync(local: NotifierStore, publisher: SettingsPublisher): Promise<void> {
    const run = this.lastSync.catch(() => {}).then(() => this.syncOnce(local, publisher))
    this.lastSync = run
    return run
  }

  private async syncOnce(local: NotifierStore, publisher: SettingsPublisher): Promise<void> {
    // Read the file before the store. An older notifier version may be copying the store into the file, and
    // in this order its write is never mistaken for an operator's revert.
    const localState = this.readLocalState()
    const { version, text, isDrill } = await local.settings()
    // In netq.yml, the receivers of a drill would outlive it.
    if (isDrill) return
    const shared = version > 0 ? text : undefined
    try {
      await this.reconcile(localState, shared, (file) => this.publish(publisher, version, file))
      this.needsRetry = false
      this.reportErrors([])
    } catch (error) {
      this.needsRetry = !(error instanceof ConfigError)
      this.reportErrors(...this.explainFailure(error))
    }
  }

  private async reconcile(
    localState: LocalState,
    shared: string | undefined,
    publish: (file: string) => Promise<void>,
  ): Promise<void> {
    if ('problem' in localState) throw localState.problem
    const { sections, warnings } = await parseNotifierSections(localState.file, this.paths.netqConfig)
    for (const warning of warnings) if (!this.warnings.includes(warning)) this.log.warning(warning)
    this.warnings = warnings
    const file = serializeSections(sections)
    // A missing or empty file counts as lost (e.g. to a full disk), not as a deletion of the settings.
    let action = decideSyncAction(file, shared, localState.file === '' ? '' : localState.agreed)
    if (action === 'agree') this.saveSyncedDigest(file)
    const stored = JSON.parse(shared || '{}') as NotifierSections
    const completed = serializeSections(keepSeverities(sections, stored))
    // A file that lacks only a kept severity gets it from the store.
    if (action === 'publish' && completed === shared) action = 'adopt'
    if (action === 'publish') {
      // A store that has lost its settings gets back those that this server has synchronized before.
      if (toDigest(file) !== localState.agreed)
        await requireResolvedSecrets(localState.file, this.paths.netqConfig, stored)
      await publish(completed)
    }
    try {
      if (action === 'conflict') this.saveConflictingFile()
      if (action === 'conflict' || action === 'adopt') await this.write(shared!)
      if (file !== '') this.restrictPermissions()
    } catch (error) {
      if (error instanceof ConfigError || isProgrammingError(error)) throw error
      throw new FileWriteError(errorMessage(error), { cause: error })
    }
  }

  private readLocalState(): LocalState {
    try {
      return { agreed: this.readSyncedDigest(), file: readUserTextIfExists(this.paths.netqConfig) ?? '' }
    } catch (problem) {
      return { problem }
    }
  }

  private explainFailure(error: unknown): [errors: readonly string[], logDetail: string] {
    const { netqConfig } = this.paths
    const unchanged = 'The previous notifier settings remain in effect until this is fixed.'
    if (error instanceof ConfigError) return [error.lines, unchanged]
    if (isProgrammingError(error)) {
      const problem = `${netqConfig} could not be synchronized: internal error; see the cts-auth log for details`
      return [[problem], describeUnexpectedError(error)]
    }
    if (!(error instanceof FileWriteError)) {
      const reason = `could not be synchronized with the cluster settings: ${errorMessage(error)}`
      return [[`${netqConfig} ${reason}`], unchanged]
    }
    const consequence = 'The cluster settings are in effect; writing the file will be retried.'
    return [[`${netqConfig} could not be written: ${error.message}`], consequence]
  }

  private reportErrors(errors: readonly string[], logDetail = ''): void {
    if (errors.length > 0 && errors.join() !== this.errors.join())
      for (const line of [...errors, logDetail]) this.log.error(line)
    this.errors = errors
  }

  private async publish(publisher: SettingsPublisher, version: number, text: string): Promise<void> {
    // On a conflict, the next sync sees the other server's version and decides again.
    if (!(await publisher(version, text))) return
    const newVersion = version + 1
    this.onFilePublished(newVersion)
    this.saveSyncedDigest(text)
    this.log.info(
      `${this.paths.netqConfig} changed; published its notifier settings to all servers (version ${newVersion})`,
    )
  }

  private async write(shared: string): Promise<void> {
    const path = this.paths.netqConfig
    const text = readUserTextIfExists(path)
    const sections = (shared === '' ? {} : JSON.parse(shared)) as NotifierSections
    const updated = await replaceNotifierSections(text ?? '', sections)
    const target = text === undefined ? path : realpathSync(path)
    replaceFile(target, updated, text === undefined ? FILE_MODE : toRestrictedMode(statSync(target).mode))
    this.saveSyncedDigest(shared)
    this.log.info(`${path}: updated the notifier sections from the cluster settings`)
    this.restrictPermissions()
  }

  /** Limits access to the owner and the service group, because the file holds webhook URLs and keys. */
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
    replaceFile(backupPath, readBytesIfExists(netqConfig) ?? '', 0o600)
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

/** Not world-readable, because the file holds receiver secrets. */
const FILE_MODE = 0o640
const toRestrictedMode = (mode: number) => (mode & 0o760) | FILE_MODE

export async function readNotifierSettings(store: NotifierStore): Promise<NotifierSettings> {
  return parseStoredSettings((await store.effectiveSettings()).text)
}

/** Serializes sections for the store as canonical JSON, or '' if there are none. */
export function serializeSections(sections: NotifierSections): string {
  const sortKeys = (_key: string, value: unknown) =>
    isJsonObject(value)
      ? Object.fromEntries(
          Object.entries(value).sort(([a], [b]) => getKeyRank(a) - getKeyRank(b) || (a < b ? -1 : 1)),
        )
      : value
  return Object.keys(sections).length === 0 ? '' : JSON.stringify(sections, sortKeys)
}

/** Sorts `name` and `type` first, for readability in netq.yml. */
const getKeyRank = (key: string) => ['name', 'type'].indexOf(key) >>> 0

/** Parses settings from the store, which were validated when published. JSON is valid YAML. */
export async function parseStoredSettings(text: string): Promise<NotifierSettings> {
  return (await parseNotifierSections(text, 'the cluster settings')).settings
}

/** Returns the receiver names in settings from the store. */
export async function parseReceiverNames(text: string): Promise<string[]> {
  return listReceivers(await parseStoredSettings(text)).map(({ name }) => name)
}

function toDigest(text: string): string {
  return createHash('sha256').update(text).digest('hex')
}
