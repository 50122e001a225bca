import { existsSync, mkdirSync, rmSync, statSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { ENCRYPTED_SUFFIX } from '../../base/platform/age.ts'
import { listDirectory, syncDirectory } from '../../base/platform/files.ts'
import { errorMessage, type Logger } from '../../base/platform/log.ts'
import { FORMAT_VERSIONS, NewerFormatError } from '../../base/platform/storage-format.ts'
import { formatSiUnits } from '../../base/text/format/units.ts'
import {
  formatBackupChainName,
  type HistoryBackupChain,
  isHistoryImportPending,
  listBackupChains,
  listBackupManifests,
} from '../../store/history-backup-layout.ts'
import {
  type HistoryBackup,
  type HistoryBackupFile,
  readCompleteBackup,
  sumFileSizes,
} from '../../store/history-manifest.ts'
import { readUsedBytes } from '../maintenance/size-retention.ts'
import { HistoryDb } from '../storage/history-db.ts'
import { commitManifest, DraftFile, formatNextRun, removeChain } from './chain-files.ts'
import {
  type BackupCoverage,
  verifyDatabase,
  writeFullBackup,
  writeIncrementalBackup,
} from './full-and-incremental.ts'

/** A chain ends when its deltas reach this fraction of its base, and at least the minimum size. */
const MAX_DELTA_FRACTION = 0.25
const MIN_DELTA_LIMIT_BYTES = 16 * 2 ** 20
/** A larger change, such as a backfill, starts a new chain: a restore applies a delta in one transaction. */
const MAX_DELTA_BYTES = 256 * 2 ** 20
/** A chain also ends at this age, which bounds its file count and the time that bit rot can go unnoticed. */
const MAX_CHAIN_AGE_MS = 7 * 86_400_000
/** Manifests and tails retained per chain, so that a slow copy of the directory still ends up usable. */
const RETAINED_MANIFESTS = 3

export interface HistoryBackupOptions {
  /** The path of the history database. */
  readonly source: string
  /** The directory that holds the chains. */
  readonly root: string
  readonly log: Logger
  /** The public keys to encrypt to. Without any, the backup is not encrypted. */
  readonly recipients: readonly string[]
  /** A backup of another history database is deleted if it was last updated before this time. */
  readonly expireBeforeMs: number
  /** Returns how many bytes may still be written below `root`. */
  readSpareBytes(): Promise<number>
}

interface Source extends Pick<HistoryBackupChain, 'store' | 'databaseId'> {
  readonly bytes: number
  readonly db: HistoryDb
}

/**
 * Backs up the history database: incrementally where possible, else in full as a new chain. The manifest is
 * written last, so an interrupted run leaves the previous backup valid.
 * @returns undefined if this server has recorded no history yet, or is importing one
 */
export async function backUpHistory(options: HistoryBackupOptions): Promise<HistoryBackup | undefined> {
  const { root, log } = options
  if (!existsSync(options.source)) return undefined
  // A half-imported history is not worth a backup, which would take the space that the import needs.
  if (isHistoryImportPending(dirname(options.source))) {
    log.warning('history backup skipped: a restore is still importing history')
    return undefined
  }
  const startedMs = Date.now()
  const db = new HistoryDb(options.source, true)
  try {
    const source = describeSource(db)
    if (!source) return undefined
    mkdirSync(root, { recursive: true, mode: 0o750 })
    for (const chain of listBackupChains(root))
      if (listBackupManifests(chain).length === 0) removeChain(chain)
    const isOfThisDatabase = (chain: HistoryBackupChain): boolean => chain.databaseId === source.databaseId
    const localChains = listBackupChains(root).filter(isOfThisDatabase)
    const previous = localChains[0] && readUsableBackup(localChains[0], log)
    const increment =
      previous && !isChainFull(previous) && hasRecipients(previous, options.recipients)
        ? await extendChain(options, source, previous)
        : undefined
    const backup = increment ?? (await startChain(options, source, localChains))
    removeSupersededFiles(backup)
    for (const chain of listBackupChains(root)) {
      const isExpired = statSync(chain.directory).mtimeMs < options.expireBeforeMs
      if (chain.directory !== backup.directory && (isOfThisDatabase(chain) || isExpired)) removeChain(chain)
    }
    const { files } = backup.manifest
    const written = files.filter(
      ({ name }) => !increment || !previous?.manifest.files.some((old) => old.name === name),
    )
    log.info(
      `backed up the history ${increment ? 'incrementally' : 'in full'}: wrote ${formatSiUnits(sumFileSizes(written), 'B')} ` +
        `of ${formatSiUnits(sumFileSizes(files), 'B')} in ${((Date.now() - startedMs) / 1000).toFixed(1)} s`,
    )
    return backup
  } finally {
    db.close()
  }
}

function describeSource(db: HistoryDb): Source | undefined {
  const store = db.metadata.readCheckpoint()?.store
  if (store === undefined) return undefined
  const databaseId = db.metadata.readId()
  if (databaseId === undefined) throw new Error('netq-history has not been restarted since the upgrade')
  return { store, databaseId, bytes: readUsedBytes(db), db }
}

/** Estimates the sizes of the files that an increment after this journal row writes. */
function estimateIncrement(db: HistoryDb, seq: number) {
  const query = `select (select total(octet_length(text) + 100) from entry) as tail,
    (select 300 * count(*) from journal where seq > ?)
    + (select total(length(bytes)) from piece where id in (select piece from journal where seq > ?)) as delta`
  const [row] = db.sql.all(query, seq, seq)
  return { deltaBytes: Number(row?.delta), tailBytes: Number(row?.tail) }
}

/** Returns the chain's newest backup if an increment can build on it. */
function readUsableBackup(chain: HistoryBackupChain, log: Logger): HistoryBackup | undefined {
  try {
    const backup = readCompleteBackup(chain, listBackupManifests(chain)[0] ?? '')
    return backup.manifest.historyVersion === FORMAT_VERSIONS.history ? backup : undefined
  } catch (error) {
    if (error instanceof NewerFormatError) throw error
    log.warning(`replacing an incomplete history backup: ${errorMessage(error)}`)
    return undefined
  }
}

const toDeltaLimitBytes = ([base]: readonly HistoryBackupFile[]): number =>
  Math.max(MIN_DELTA_LIMIT_BYTES, MAX_DELTA_FRACTION * (base?.bytes ?? 0))

function isChainFull({ startedMs, manifest: { files } }: HistoryBackup): boolean {
  const deltas = files.filter(({ name }) => name.includes('.delta'))
  return sumFileSizes(deltas) > toDeltaLimitBytes(files) || Date.now() - startedMs > MAX_CHAIN_AGE_MS
}

/** A restore needs every file of a chain, so one private key must open them all. */
const hasRecipients = ({ manifest }: HistoryBackup, recipients: readonly string[]): boolean =>
  new Set(manifest.recipients).symmetricDifference(new Set(recipients)).size === 0

/** While a file is encrypted, its clear text takes the same space again. */
const toPeakBytes = ({ recipients }: HistoryBackupOptions, bytes: number): number =>
  recipients.length > 0 ? 2 * bytes : bytes

/** Returns undefined if too much has changed, or if the journal does not continue `previous`. */
async function extendChain(
  options: HistoryBackupOptions,
  source: Source,
  previous: HistoryBackup,
): Promise<HistoryBackup | undefined> {
  const { position, files } = previous.manifest
  const { deltaBytes, tailBytes } = estimateIncrement(source.db, position.seq)
  if (deltaBytes > Math.min(MAX_DELTA_BYTES, toDeltaLimitBytes(files))) return undefined
  await requireSpace(options, toPeakBytes(options, deltaBytes + tailBytes))
  const run = formatNextRun(previous)
  using delta = new DraftFile(join(previous.directory, `${run}.delta`), options.recipients)
  using tail = new DraftFile(join(previous.directory, `${run}.tail`), options.recipients)
  const coverage = writeIncrementalBackup(options.source, position, { delta, tail })
  if (!coverage) return undefined
  const added = coverage.position.seq === position.seq ? [tail] : [delta, tail]
  const retained = files.filter(({ name }) => !name.includes('.tail'))
  return await commitRun(options, previous, coverage, retained, added)
}

async function startChain(
  options: HistoryBackupOptions,
  { store, databaseId, bytes }: Source,
  localChains: readonly HistoryBackupChain[],
): Promise<HistoryBackup> {
  const reclaimableBytes = localChains
    .flatMap(({ directory }) => listDirectory(directory).map((name) => statSync(join(directory, name)).size))
    .reduce((sum, size) => sum + size, 0)
  const peakBytes = toPeakBytes(options, bytes)
  await requireSpace(options, peakBytes - reclaimableBytes)
  if ((await options.readSpareBytes()) < peakBytes) {
    // Otherwise a disk with space for one copy would retain an ever older one.
    verifyDatabase(options.source)
    options.log.warning('not enough space for two history backups; deleting the previous backup first')
    for (const chain of localChains) removeChain(chain)
  }
  // Later than any existing chain even if the clock was set back, because chains sort by this time.
  const startedMs = Math.max(Date.now(), (localChains[0]?.startedMs ?? 0) + 1)
  const identity = { store, databaseId, startedMs }
  const chain = { ...identity, directory: join(options.root, formatBackupChainName(identity)) }
  mkdirSync(chain.directory, { mode: 0o750 })
  try {
    syncDirectory(options.root)
    using base = new DraftFile(join(chain.directory, `${formatNextRun(chain)}.base`), options.recipients)
    return await commitRun(options, chain, writeFullBackup(options.source, base), [], [base])
  } catch (error) {
    removeChain(chain)
    throw error
  }
}

/** Publishes the drafts, then the manifest that makes them part of the backup. */
async function commitRun(
  { recipients }: HistoryBackupOptions,
  chain: HistoryBackupChain,
  coverage: BackupCoverage,
  retained: readonly HistoryBackupFile[],
  drafts: readonly DraftFile[],
): Promise<HistoryBackup> {
  const files = [...retained]
  for (const draft of drafts) files.push(await draft.publish())
  const content = { historyVersion: FORMAT_VERSIONS.history, createdMs: Date.now(), ...coverage, files }
  return commitManifest(chain, content, recipients)
}

function removeSupersededFiles(chain: HistoryBackupChain): void {
  for (const name of listBackupManifests(chain).slice(RETAINED_MANIFESTS)) {
    const tail = name.replace('.json', '.tail')
    for (const file of [tail, tail + ENCRYPTED_SUFFIX, name])
      rmSync(join(chain.directory, file), { force: true })
  }
}

async function requireSpace({ root, readSpareBytes }: HistoryBackupOptions, bytes: number): Promise<void> {
  const spareBytes = await readSpareBytes()
  if (spareBytes >= bytes) return
  throw new Error(
    `${formatSiUnits(bytes, 'B')} is required in ${root}, which has ${formatSiUnits(Math.max(0, spareBytes), 'B')} ` +
      'available. The previous history backup is unchanged; free up disk space, or mount a larger disk',
  )
}
