/** The directories of the watched labs, which also tell other processes what is running. */

import { existsSync, mkdirSync, rmdirSync, rmSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { succeeds } from '../base/attempt.ts'
import { listDirectory, readFileIfExists, replaceFile } from '../base/platform/files.ts'
import { lockDirectory } from '../base/platform/lock.ts'
import type { Logger } from '../base/platform/log.ts'
import { type ProcessIdentity, readLiveProcess } from '../base/platform/process-identity.ts'
import {
  type LabPaths,
  MAX_ROOT_BYTES,
  resolveLabDirectories,
  resolveLabPaths,
  STATE_FILE,
} from '../protocol/agent/lab-paths.ts'

export interface WatchedLab {
  readonly name: string
  readonly watcher: ProcessIdentity
  /** Of the console, on the host's loopback. */
  readonly port: number
}

const LOCK_WORDING = { label: "the lab's directory", advice: 'another netq already watches this lab' }
const ignore = () => {}
const SILENT_LOG: Logger = { debug: ignore, info: ignore, warning: ignore, error: ignore }
/** The processes of a server that was killed may still be writing. */
const REMOVAL = { recursive: true, force: true, maxRetries: 10 }

/** Lists the labs that are being watched, and removes what a watcher that was killed has left. */
export function sweepWatchedLabs(env: NodeJS.ProcessEnv): WatchedLab[] {
  const { running } = resolveLabDirectories(env)
  const labs = listDirectory(running).flatMap((entry) => {
    const directory = join(running, entry)
    const state = readFileIfExists(join(directory, STATE_FILE))
    // It is not a watcher's, or one is just creating it.
    if (state === undefined) return []
    const isAbandoned = succeeds(() => lockDirectory(directory, SILENT_LOG, LOCK_WORDING))
    if (isAbandoned) rmSync(directory, REMOVAL)
    return isAbandoned ? [] : [JSON.parse(state) as WatchedLab]
  })
  removeEmptyDirectories(env)
  return labs
}

/** The files of the lab that this process watches. */
export class LabDirectory {
  readonly paths: LabPaths
  private readonly env: NodeJS.ProcessEnv

  /** Creates them. Throws if another process watches the lab. */
  constructor(name: string, port: number, keepsHistory: boolean, env: NodeJS.ProcessEnv) {
    const paths = resolveLabPaths(name, env)
    if (Buffer.byteLength(paths.root) > MAX_ROOT_BYTES)
      throw new Error("NETQ_LAB_DIR is too long for the server's unix sockets. Nothing was started")
    this.paths = paths
    this.env = env
    mkdirSync(paths.directory, { recursive: true, mode: 0o700 })
    lockDirectory(paths.directory, SILENT_LOG, LOCK_WORDING)
    const state: WatchedLab = { name, port, watcher: readLiveProcess(process.pid)! }
    replaceFile(paths.state, JSON.stringify(state))
    mkdirSync(keepsHistory ? paths.kept : paths.root, { recursive: true, mode: 0o700 })
    if (!keepsHistory) return
    // After SIGKILL, it holds unused passwords, and pids that the next PID namespace gives out again.
    rmSync(join(paths.kept, 'run'), REMOVAL)
    symlinkSync(paths.kept, paths.root)
  }

  /** Leaves only the history that is kept. */
  remove(): void {
    rmSync(this.paths.directory, REMOVAL)
    removeEmptyDirectories(this.env)
  }
}

export const hasKeptHistory = (name: string, env: NodeJS.ProcessEnv): boolean =>
  existsSync(resolveLabPaths(name, env).kept)

function removeEmptyDirectories(env: NodeJS.ProcessEnv): void {
  const { base, running, kept } = resolveLabDirectories(env)
  // A directory that the user has named is the user's to remove.
  for (const directory of [running, kept, ...(env.NETQ_LAB_DIR ? [] : [base])])
    succeeds(() => rmdirSync(directory))
}
