import { ENROLLMENT_MODES } from '../../protocol/values/enrollment-modes.ts'
import type { NamedSettingRecord } from '../framework/named-setting.ts'
import { defineScalarSetting } from '../framework/scalar-setting.ts'

export interface EnrollmentToken extends NamedSettingRecord {
  /** The expiry, in epoch milliseconds. */
  readonly until?: number | undefined
}

/** A pending agent is hidden after this long without an attempt, and may be evicted (lua/admission.lua). */
export const PENDING_AGENT_TTL_MS = 600_000
export const MAX_PENDING_AGENTS = 1000
/** A pending agent counts as active for this long after its last attempt. */
export const PENDING_AGENT_ACTIVE_MS = 60_000

export const enrollmentSetting = defineScalarSetting({
  name: 'enrollment',
  restore: 'never',
  values: ENROLLMENT_MODES,
  default: 'open',
  commands: {
    set: 'Set how new hosts enroll: as unaccepted, by token or by approval. Known hosts are unaffected',
    show: 'Show the enrollment mode, the unaccepted hosts and the agents pending approval',
    example: 'approve',
  },
  guide: 'operations/agents.md',
  invalidCode: 'bad-choice',
  describeChange: (enrolment) => [{ code: 'enrolment-set', facts: { enrolment } }],
})
