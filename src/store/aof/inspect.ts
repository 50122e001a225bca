import { closeSync, fstatSync, lstatSync } from 'node:fs'
import { join } from 'node:path'
import type { DataDamage } from '../../contracts/cluster/data-version.ts'
import { listDirectory, openUntrustedFile } from '../../platform/files.ts'
import {
  AOF_MANIFEST,
  formatIncrementName,
  isIncrement,
  parseAofManifest,
  parseSequence,
  readAofManifest,
} from './format.ts'
import type { AofCut } from './repair.ts'
import { findIntactPart } from './scan.ts'
import { measureExtent, readSyncedPosition, type SyncedPosition } from './synced-position.ts'

/** What the files of a stopped Redis need before it can load them. Empty if that is nothing. */
export interface AofInspection {
  /** Set if the cut may lose confirmed data. Without a cut, nothing can be kept. */
  readonly damage?: DataDamage
  readonly cut?: AofCut
}

/** The result of checking one increment. `isLoss` means that confirmed data is damaged. */
interface IncrementCheck {
  readonly keptBytes: number
  readonly heartbeatMs?: number | undefined
  readonly isWhole: boolean
  readonly isLoss: boolean
}

/**
 * Compares the append-only files with their synced position, and changes nothing. Files without a position
 * are left to Redis, unless it has refused them.
 * @param isBaseCorrupt given if Redis has refused the files
 */
export async function inspectAof(
  directory: string,
  isBaseCorrupt?: (path: string) => Promise<boolean>,
): Promise<AofInspection> {
  const position = readSyncedPosition(directory)
  const listed = readListing(directory, position)
  if (!isBaseCorrupt && (!position || (position.last === 0 && !listed))) return {}
  const known = listed ?? recallListing(directory, position)
  const files = known ?? guessListing(directory)
  const toDamage = (file: string, intactUntil?: number): DataDamage => ({
    file,
    ...(position && { confirmed: position.version }),
    ...(intactUntil !== undefined && { intactUntil }),
  })
  const base = files.find((name) => !isIncrement(name))
  const baseStats =
    base === undefined ? undefined : lstatSync(join(directory, base), { throwIfNoEntry: false })
  // Redis would load an empty base without complaint.
  if (base === undefined ? !known : !baseStats?.size || (await isBaseCorrupt?.(join(directory, base))))
    return { damage: toDamage(base ?? AOF_MANIFEST) }

  const increments = files.filter(isIncrement)
  // A rewrite or a full sync since the record has put everything that was confirmed into the base.
  const current = position && Math.max(position.last, parseSequence(increments[0]!))
  let intactUntil = Math.floor(baseStats?.mtimeMs ?? 0)
  let damagedFile = known ? undefined : AOF_MANIFEST
  const lengths: Record<string, number> = {}
  let isEnded = false
  for (const name of increments) {
    const sequence = parseSequence(name)
    // A later increment continues its predecessor, whose end may be missing without a trace.
    if (isEnded || sequence > (current ?? sequence)) {
      if (lstatSync(join(directory, name), { throwIfNoEntry: false })?.size !== 0) lengths[name] = 0
      continue
    }
    const confirmed = sequence !== current ? 'all' : sequence === position!.last ? position! : UNCONFIRMED
    const check = await checkIncrement(join(directory, name), confirmed)
    intactUntil = check.heartbeatMs ?? intactUntil
    if (check.isLoss) damagedFile = name
    isEnded = !check.isWhole
    if (isEnded) lengths[name] = check.keptBytes
  }
  const needsCut = !listed || Object.keys(lengths).length > 0
  return {
    ...(damagedFile !== undefined && { damage: toDamage(damagedFile, intactUntil) }),
    ...(needsCut && { cut: { lengths, ...(!listed && { files }) } }),
  }
}

const UNCONFIRMED = { bytes: 0, checksum: 0 }

async function checkIncrement(
  path: string,
  confirmed: Pick<SyncedPosition, 'bytes' | 'checksum'> | 'all',
): Promise<IncrementCheck> {
  if (!lstatSync(path, { throwIfNoEntry: false })?.isFile())
    return { keptBytes: 0, isWhole: false, isLoss: confirmed === 'all' || confirmed.bytes > 0 }
  const file = openUntrustedFile(path, true)
  try {
    const { size } = fstatSync(file)
    const found = confirmed === 'all' ? undefined : await measureExtent(file, { maxBytes: confirmed.bytes })
    const isComplete = confirmed !== 'all' && found!.bytes === confirmed.bytes
    const isVerified = isComplete && found!.checksum === confirmed.checksum
    if (isVerified || confirmed === 'all') {
      const { endOffset, heartbeatMs } = await findIntactPart(file, found?.offset ?? size)
      if (isVerified || endOffset === size)
        return { keptBytes: endOffset, heartbeatMs, isWhole: endOffset === size, isLoss: false }
    }
    const { endOffset, heartbeatMs } = await findIntactPart(file, 0)
    // Only the checksum shows this damage, so it can be anywhere.
    if (isComplete && endOffset >= found!.offset) return { keptBytes: 0, isWhole: false, isLoss: true }
    return { keptBytes: endOffset, heartbeatMs, isWhole: false, isLoss: true }
  } finally {
    closeSync(file)
  }
}

/** Returns the files of the manifest, or undefined if it is unreadable or omits files that were confirmed. */
function readListing(directory: string, position: SyncedPosition | undefined): string[] | undefined {
  let files: string[]
  try {
    files = parseAofManifest(readAofManifest(directory))
  } catch {
    return undefined
  }
  const sequences = files.filter(isIncrement).map(parseSequence)
  if (sequences.length === 0) return undefined
  if (!position?.last) return files
  const base = files.find((name) => !isIncrement(name)) ?? ''
  const hasStart = base === position.base ? sequences[0] === position.first : base !== ''
  return hasStart && sequences.at(-1)! >= position.last ? files : undefined
}

/** Returns the files that held the confirmed data, unless a rewrite has deleted them since. */
function recallListing(directory: string, position: SyncedPosition | undefined): string[] | undefined {
  if (!position?.last) return undefined
  const { base, first, last } = position
  const present = listDirectory(directory)
  if (last < first || last - first >= present.length) return undefined
  const increments = Array.from({ length: last - first + 1 }, (_, i) => formatIncrementName(first + i))
  const files = base === '' ? increments : [base, ...increments]
  return files.every((name) => present.includes(name)) ? files : undefined
}

/** Returns the newest base, and its increment unless there are several that could follow it. */
function guessListing(directory: string): string[] {
  const names = listDirectory(directory).sort((a, b) => parseSequence(a) - parseSequence(b))
  const bases = names.filter((name) => /^appendonly\.aof\.\d+\.base\.\w+$/.test(name))
  const increments = names.filter(isIncrement)
  const next = formatIncrementName(parseSequence(increments.at(-1) ?? '') + 1)
  return [...bases.slice(-1), bases.length === 1 && increments.length === 1 ? increments[0]! : next]
}
