import type { ValidationStatus } from '../../protocol/alerts/validation-result.ts'
import {
  findOpenGap,
  formatSubject,
  isSameQuestion,
  toRecordedStatus,
  toUnevaluatedResult,
} from '../../protocol/checks/verdict-record.ts'
import { formatValidationArguments } from '../../settings/validations/schema.ts'
import type { StoreHandle } from '../client/local-connection.ts'
import { readValidations } from '../settings/read.ts'
import { readVerdictState } from './verdicts.ts'

/** Reads the validations and the scheduled traces, each with its result at `now`. */
export async function readValidationResults(store: StoreHandle, now: number): Promise<ValidationStatus[]> {
  const [validations, state] = await Promise.all([readValidations(store), readVerdictState(store)])
  const isEvaluated = findOpenGap(state, now) === undefined
  const toStatus = (subject: string) => {
    const record = state.records.get(subject)!
    const result = isEvaluated ? { ...record, at: state.recordedUntil! } : toUnevaluatedResult(record, now)
    return toRecordedStatus(subject, result)
  }
  return validations.map((validation): ValidationStatus => {
    const { name, check, every } = validation
    const subject = formatSubject(name)
    const record = state.records.get(subject)
    const isRecorded =
      record && isSameQuestion(record, { check, asked: formatValidationArguments(validation) })
    return isRecorded ? { ...toStatus(subject), every } : { name, check, every }
  })
}
