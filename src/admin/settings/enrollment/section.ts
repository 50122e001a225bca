/** Enrollment is access control, so the configuration file does not have it. */

import { ApiError, apiErrors } from '../../../protocol/messages/errors.ts'
import type { EnrollmentToken } from '../../../settings/enrollment/schema.ts'
import { buildAddEdit, buildDeleteEdit } from '../../../settings/registry.ts'
import { generateEnrollmentToken, hashEnrollmentToken } from '../../../store/settings/tokens.ts'
import { editSection } from '../framework/edit-loop.ts'
import type { SettingsDeps } from '../framework/named-settings.ts'
import type { ScalarSettingHooks } from '../framework/section.ts'
import { fetchEnrollmentView } from './status.ts'

const TOKEN_STORAGE = { key: 'enrollment-tokens', maxRecords: 100 }

export const enrollmentHooks: ScalarSettingHooks = { name: 'enrollment', fetchView: fetchEnrollmentView }

/** Stores a token's digest, and returns the token. */
export async function createEnrollmentToken(deps: SettingsDeps, token: EnrollmentToken): Promise<string> {
  const text = generateEnrollmentToken()
  const edit = buildAddEdit(TOKEN_STORAGE, token, hashEnrollmentToken(text))
  const { outcome } = await editSection(deps, ({ write }) => write(edit))
  if (outcome === 'TAKEN') throw new ApiError(apiErrors.create('enrolment-token-taken', { name: token.name }))
  if (outcome === 'FULL') throw new ApiError(apiErrors.create('many-enrolment-tokens'))
  return text
}

export async function deleteEnrollmentToken(deps: SettingsDeps, name: string): Promise<void> {
  const { outcome } = await editSection(deps, ({ write }) => write(buildDeleteEdit(TOKEN_STORAGE, name)))
  if (outcome === 'UNKNOWN') throw new ApiError(apiErrors.create('no-enrolment-token', { name }))
}
