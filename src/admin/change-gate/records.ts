import { setTimeout as delay } from 'node:timers/promises'
import type { PlannedChange } from '../../protocol/change-gate/change.ts'
import { MASTER_HEARTBEAT_STALE_MS } from '../../protocol/core/heartbeat-timing.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { changeSetting } from '../../settings/changes/schema.ts'
import { toRecordWrite } from '../../settings/configuration-edit.ts'
import { LocalStoreReader } from '../../store/read/reader.ts'
import { readNamedRecord } from '../../store/settings/read.ts'
import type { BaselineRouteDeps } from '../alerts/baseline.ts'
import { type MasterForwardDeps, openLocalStore, writeSetting } from '../core/forward-to-master.ts'
import { planAcceptanceWrite } from './acceptance.ts'

const HEARTBEAT_POLL_MS = 50

export interface ChangeGateDeps extends MasterForwardDeps, BaselineRouteDeps {
  /** The silence of each change. Both methods can be repeated. */
  readonly windows: {
    open(change: PlannedChange, until: number): Promise<void>
    close(change: PlannedChange): Promise<void>
  }
}

export interface ChangeCaller {
  readonly user: string
  /** False for an API token without the scope `accept`. Its patterns count only for the report. */
  readonly mayAccept: boolean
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
  await deleteChangeRecords(deps, change)
}

export async function deleteChangeRecords(deps: ChangeGateDeps, change: PlannedChange): Promise<void> {
  const records = [
    toRecordWrite(changeSetting.key, change.name, undefined),
    await planAcceptanceWrite(deps, change),
  ]
  await writeSetting(deps, 'configuration', { records })
}
