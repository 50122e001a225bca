/** The one path by which a server changes a setting, whether for a command, the console, REST or `apply`. */

import { setTimeout as sleep } from 'node:timers/promises'
import { type MasterForwardDeps, openLocalStore, writeSetting } from '../../core/forward-to-master.ts'
import { EditConflictError, type EditContext } from './section.ts'

const DEFAULT_MAX_ATTEMPTS = 10
const MAX_RETRY_DELAY_MS = 200

interface EditOptions {
  /** A server runs the edits of one queue in turn, so that they do not conflict with each other. */
  readonly queue?: string
  readonly maxAttempts?: number
}

/** The end of each queue, by server. */
const queuesByServer = new WeakMap<object, Map<string, Promise<unknown>>>()

/**
 * Runs an edit, which reads the local replica, validates, and sends one write that the master applies only if
 * its precondition still holds. An edit that throws EditConflictError starts over.
 */
export function editSection<Result>(
  deps: MasterForwardDeps,
  edit: (context: EditContext) => Promise<Result>,
  { queue, maxAttempts }: EditOptions = {},
): Promise<Result> {
  const context: EditContext = {
    openStore: () => openLocalStore(deps),
    write: (change) => writeSetting(deps, 'configuration', change),
  }
  const run = () => retryOnConflict(() => edit(context), maxAttempts)
  if (queue === undefined) return run()
  const queues = queuesByServer.get(deps.controller) ?? new Map<string, Promise<unknown>>()
  queuesByServer.set(deps.controller, queues)
  const result = (queues.get(queue) ?? Promise.resolve()).then(run)
  const settled = result.catch(() => undefined)
  queues.set(queue, settled)
  return result
}

/** Repeats an attempt while it throws EditConflictError. The caller gets that error after the last one. */
async function retryOnConflict<Result>(
  attempt: () => Promise<Result>,
  maxAttempts: number = DEFAULT_MAX_ATTEMPTS,
): Promise<Result> {
  for (let count = 1; ; count++) {
    try {
      return await attempt()
    } catch (error) {
      if (!(error instanceof EditConflictError) || count >= maxAttempts) throw error
    }
    // A random delay separates servers that conflict, and lets a replica catch up.
    await sleep(Math.random() * MAX_RETRY_DELAY_MS)
  }
}
