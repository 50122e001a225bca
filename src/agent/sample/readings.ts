import { readFileSync } from 'node:fs'

export const toPercent = (part: number, whole: number): number => Math.round((1000 * part) / whole) / 10

export const readOrEmpty = (path: string): string => attempt(() => readFileSync(path, 'utf8'), '')

/** Services and mounts can vanish at any time, and not every kernel has every file. */
export function attempt<T, Fallback>(read: () => T, fallback: Fallback): T | Fallback {
  try {
    return read()
  } catch {
    return fallback
  }
}
