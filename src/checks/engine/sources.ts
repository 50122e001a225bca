import type { HistoryAccess } from '../../history/read/history-access.ts'
import type { AlertMember } from '../../protocol/alerts/alert.ts'
import type { ClusterView } from '../../protocol/cluster/local-api.ts'
import type { StoreReader } from '../../protocol/read-model.ts'
import type { Acceptance } from '../../settings/acceptances/schema.ts'
import type { ExpectedCable } from '../../settings/blueprint/schema.ts'
import type { CustomCheck } from '../../settings/custom-checks/schema.ts'
import type { IntentRule } from '../../settings/intent/schema.ts'
import type { ScheduledValidation } from '../../settings/validations/schema.ts'

/** The data that checks can read. The methods reject while their source is unavailable. */
export interface CheckSources {
  readonly store: StoreReader
  readonly history: HistoryAccess
  acceptances(): Promise<readonly Acceptance[]>
  /** The checks' current conditions. Absent for an earlier time, because the history lacks them. */
  alertMembers?(selection: 'all' | 'accepted'): Promise<readonly AlertMember[]>
  /** The expected topology, or undefined if none is configured. */
  blueprint(): Promise<readonly ExpectedCable[] | undefined>
  /** The rules that operators have declared, including those of the scheduled traces. */
  intent(): Promise<readonly IntentRule[]>
  customChecks(): Promise<readonly CustomCheck[]>
}

/** Without one of these further sources, the monitor leaves out what needs it. */
export interface MonitorSources extends CheckSources {
  /** The current cluster state, from cts-auth. */
  servers?(): Promise<ClusterView>
  /** With the built-in ones. */
  validations?(): Promise<readonly ScheduledValidation[]>
}
