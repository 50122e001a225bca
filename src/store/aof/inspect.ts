import { closeSync, fstatSync, lstatSync } from 'node:fs'
import { join } from 'node:path'
import { listDirectory, openUntrustedFile, useAndClose } from '../../base/platform/files.ts'
import type { DataDamage } from '../../protocol/cluster/data-version.ts'
import {
  AOF_MANIFEST,
  formatIncrementName,
  isIncrement,
  parseAofManifest,
  parseSequence,
  readAofManifest,
  readSnapshotTime,
  readUnlessDamaged,
} from './format.ts'
import type { AofCut } from './repair.ts'
import { findIntactPart } from './scan.ts'
import {
  EMPTY_EXTENT,
  type Extent,
  findGroup,
  hasPositionFile,
  type IncrementGroup,
  isRecordedBase,
  isSameDigest,
  measureExtent,
  readSyncedPosition,
  SYNCED_POSITION_FILE,
  type SyncedPosition,
  sumExtents,
} from './synced-position.ts'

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
 * are left to Redis, unless it has refused them. Rejects if a file may not be opened.
 * @param isBaseCorrupt given if Redis has refused the files, or they are known to be damaged
 */
export async function inspectAof(
  directory: string,
  isBaseCorrupt?: (path: string) => Promise<boolean>,
): Promise<AofInspection> {
  const position = readSyncedPosition(directory)
  const listed = readListing(directory, position)
  // An unreadable record could hide any loss.
  const isRecordDamaged = !position && hasPositionFile(directory)
  if (!isBaseCorrupt && !isRecordDamaged && (!position || (position.last === 0 && !listed))) return {}
  const known = listed ?? recallListing(directory, position)
  const files = known ?? guessListing(directory)
  const toDamage = (file: string, intactUntil?: number): DataDamage => ({
    file,
    ...(position && { confirmed: position.version }),
    ...(intactUntil !== undefined && { intactUntil }),
  })
  const base = files.find((name) => !isIncrement(name))
  if (base === undefined ? !known : !isBaseIntact(directory, base, position))
    return { damage: toDamage(base ?? AOF_MANIFEST) }
  if (base !== undefined && (await isBaseCorrupt?.(join(directory, base)))) return { damage: toDamage(base) }

  const increments = files.filter(isIncrement)
  // A rewrite or a full sync since the record has put everything that was confirmed into the base.
  const current = position && Math.max(position.last, parseSequence(increments[0]!))
  let intactUntil = base === undefined ? undefined : readSnapshotTime(join(directory, base))
  let damagedFile = isRecordDamaged ? SYNCED_POSITION_FILE : known ? undefined : AOF_MANIFEST
  const lengths: Record<string, number> = {}
  let isEnded = false
  for (const name of increments) {
    const sequence = parseSequence(name)
    // A later increment continues its predecessor, whose end may be missing without a trace.
    if (isEnded || sequence > (current ?? sequence)) {
      if (lstatSync(join(directory, name), { throwIfNoEntry: false })?.size !== 0) lengths[name] = 0
      continue
    }
    const group = findGroup(position?.earlier ?? [], sequence)
    const confirmed = sequence !== current ? 'all' : sequence === position!.last ? position! : UNCONFIRMED
    const check =
      group?.first === sequence
        ? await checkGroup(directory, group)
        : await checkIncrement(join(directory, name), confirmed)
    intactUntil = check.heartbeatMs ?? intactUntil
    if (check.isLoss) damagedFile = name
    isEnded = !check.isWhole
    if (isEnded) lengths[name] = check.keptBytes
  }
  const needsCut = !listed || isRecordDamaged || Object.keys(lengths).length > 0
  return {
    ...(damagedFile !== undefined && { damage: toDamage(damagedFile, intactUntil) }),
    ...(needsCut && { cut: { lengths, ...(!listed && { files }) } }),
  }
}

const UNCONFIRMED = { bytes: 0, checksum: 0 }

/** Redis would load an empty base, or that of another time, without complaint. */
function isBaseIntact(directory: string, name: string, position: SyncedPosition | undefined): boolean {
  const fd = readUnlessDamaged(() => openUntrustedFile(join(directory, name), true))
  return (
    fd !== undefined && useAndClose(fd, () => fstatSync(fd).size > 0 && isRecordedBase(name, fd, position))
  )
}

/** Verifies increments that Redis had finished. @returns the result for the first, which any damage cuts */
async function checkGroup(directory: string, group: IncrementGroup): Promise<IncrementCheck> {
  const toPath = (sequence: number) => join(directory, formatIncrementName(sequence))
  const extents: Extent[] = []
  for (let sequence = group.first; sequence <= group.last; sequence++)
    extents.push(await measureFile(toPath(sequence)))
  if (isSameDigest(sumExtents(extents), group)) return checkIncrement(toPath(group.first), 'all')
  if (group.first < group.last) return { keptBytes: 0, isWhole: false, isLoss: true }
  return { ...(await checkIncrement(toPath(group.first), group)), isWhole: false, isLoss: true }
}

async function measureFile(path: string): Promise<Extent> {
  const fd = readUnlessDamaged(() => openUntrustedFile(path, true))
  if (fd === undefined) return EMPTY_EXTENT
  try {
    return await measureExtent(fd, {})
  } finally {
    closeSync(fd)
  }
}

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
  const files = readUnlessDamaged(() => parseAofManifest(readAofManifest(directory))) ?? []
  const sequences = files.filter(isIncrement).map(parseSequence)
  if (sequences.length === 0) return undefined
  if (!position?.last) return files
  const base = files.find((name) => !isIncrement(name)) ?? ''
  const hasNewBase = base !== '' && parseSequence(base) >= parseSequence(position.base)
  const hasStart = base === position.base ? sequences[0] === position.first : hasNewBase
  const hasGap = sequences.some((sequence, i) => sequence <= position.last && sequence !== sequences[0]! + i)
  return hasStart && !hasGap && sequences.at(-1)! >= position.last ? files : undefined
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
