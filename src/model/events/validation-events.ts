import { createEventBuilder, fieldText, truncatePrintable } from '../../tables/core/event-builder.ts'
import type { EventDraft, Row, TableChange } from '../../tables/core/table.ts'
import type { ValidationResult, ValidationStatus } from '../settings/validation.ts'

/** What the key of a row of the cluster begins with that is about a scheduled check; its name follows. */
export const VALIDATION_KEY_PREFIX = 'validation '

/** What such a row says: what came of the check that time. */
export function parseValidationRow(
  key: string,
  row: string,
): ValidationStatus & { readonly result: ValidationResult } {
  const result = JSON.parse(row) as ValidationResult
  return { name: key.slice(VALIDATION_KEY_PREFIX.length), check: result.check, every: result.every, result }
}

/**
 * A change of what came of a scheduled check: that it fails, once, and that it does not any more. What cannot
 * be judged neither begins a failure nor ends one.
 */
export function toValidationEvent(key: string, { before, after }: TableChange): EventDraft | undefined {
  const name = truncatePrintable(key.slice(VALIDATION_KEY_PREFIX.length))
  const [was, is] = [isAlerting(before), isAlerting(after)]
  if (was === is) return undefined
  const tell = createEventBuilder('Validation', `VALIDATION: ${name}`, name)
  const check = fieldText(after, 'check') ?? name
  const [judged, failed] = ['judged', 'failed'].map((field) => fieldText(after, field) ?? '?')
  if (is) {
    const what = fieldText(after, 'what')
    return tell(
      'ERROR',
      `failed for ${failed} of ${judged}${what ? `, first ${what}` : ''}; all: netq check ${check}`,
    )
  }
  const passed = fieldText(after, 'verdict') === 'passed'
  return tell(
    'INFO',
    passed ? `passed again: ${judged} judged` : 'is not scheduled any more; it had failed',
    true,
  )
}

const isAlerting = (row: Row | undefined) => typeof row?.since === 'number' && row.quiet !== true
