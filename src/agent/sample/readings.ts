import { readFileSync } from 'node:fs'
import { attempt } from '../../base/attempt.ts'

export const toPercent = (part: number, whole: number): number => Math.round((1000 * part) / whole) / 10

/** Services and mounts can vanish at any time, and not every kernel has every file. */
export const readOrEmpty = (path: string): string => attempt(() => readFileSync(path, 'utf8'), '')
