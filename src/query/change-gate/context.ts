import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { forEachHost } from '../../history/read/change-scan.ts'
import type { AvailableHistoryRange } from '../../history/read/history-access.ts'
import type { ParsedChange } from '../../history/read/parsed-change.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import type { StoreReader } from '../../protocol/read-model.ts'
import { CHANGE_SCAN_TIMEOUT_MS } from '../changes/history-range-scan.ts'
import type { QueryDataSources } from '../core/handler.ts'
import type { ReportBuilder } from './report-builder.ts'
import type { ChangeScope } from './scope.ts'

/** What every part of an evaluation reads and writes. */
export interface GateContext {
  readonly sources: QueryDataSources
  /** From the start of the change to the latest time that is completely recorded. */
  readonly range: AvailableHistoryRange
  /** The store at the start of the change. */
  readonly before: StoreReader
  readonly now: number
  readonly scope: ChangeScope
  /** The other changes that were open during this one. */
  readonly concurrent: readonly ChangeScope[]
  readonly report: ReportBuilder
  isWorkloadRoute(change: ParsedChange): boolean
}

/** Visits every host of the range. Throws ApiError if that takes too long. */
export async function scanHosts(
  { hosts }: AvailableHistoryRange,
  visit: (host: string) => void,
): Promise<void> {
  if (!(await forEachHost(hosts.toSorted(naturalCompare), performance.now() + CHANGE_SCAN_TIMEOUT_MS, visit)))
    throw new ApiError(apiErrors.create('many-changes'))
}
