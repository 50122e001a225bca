import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import type { InstallPaths } from '../../src/base/platform/paths.ts'

/** Replaces the groups of an installation with netq-reader, which has these members. */
export function setReaders(paths: InstallPaths, ...users: string[]): void {
  mkdirSync(dirname(paths.groups), { recursive: true })
  writeFileSync(paths.groups, `netq-reader:x:61240:${users.join()}\n`)
}
