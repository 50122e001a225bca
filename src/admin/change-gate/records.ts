import { setTimeout as delay } from 'node:timers/promises'
import type { InstallPaths } from '../../base/platform/paths.ts'
import type { PlannedChange } from '../../protocol/change-gate/change.ts'
import { MASTER_HEARTBEAT_STALE_MS } from '../../protocol/core/heartbeat-timing.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { changeSetting } from '../../settings/changes/schema.ts'
import { buildDeleteEdit } from '../../settings/registry.ts'
import { LocalStoreReader } from '../../store/read/reader.ts'
import { readNamedRecord } from '../../store/settings/read.ts'
import { type MasterForwardDeps, openLocalStore, writeSetting } from '../core/forward-to-master.ts'

const HEARTBEAT_POLL_MS = 50

export interface ChangeGateDeps extends MasterForwardDeps {
  readonly paths: Pick<InstallPaths, 'netqdSocket'>
  /** The silence of each change. Both methods can be repeated. */
  readonly windows: {
    open(change: PlannedChange, until: number): Promise<void>
    close(change: PlannedChange): Promise<void>
  }
}

export interface ChangeCaller {
  readonly user: string
  isConnected(): boolean
}

/**
 * Waits for the master's next heartbeat, and returns its time. The history is kept by that clock, and the
 * local replica then has every earlier write. Throws ApiError if none arrives.
 */
export async function awaitMasterTime(deps: ChangeGateDeps): Promise<number> {
  const reader = new LocalStoreReader({ get: () => openLocalStore(deps) })
  const first = await reader.health()
  for (let waitedMs = 0; waitedMs < MASTER_HEARTBEAT_STALE_MS; waitedMs += HEARTBEAT_POLL_MS) {
    await delay(HEARTBEAT_POLL_MS)
    const { markerTime } = await reader.health()
    if (markerTime !== first.markerTime) return markerTime
  }
  throw new ApiError(apiErrors.create('nobody-to-keep-it'))
}

export async function requireChange(deps: ChangeGateDeps, name: string): Promise<PlannedChange> {
  const change = await readNamedRecord(await openLocalStore(deps), changeSetting, name)
  if (!change) throw new ApiError(apiErrors.create('unknown-change', { name }))
  return change
}

/** The window goes first, because only the record leads to it. */
export async function removeChange(deps: ChangeGateDeps, change: PlannedChange): Promise<void> {
  await deps.windows.close(change)
  await writeSetting(deps, 'configuration', buildDeleteEdit(changeSetting, change.name))
}
