import { createEventBuilder, fieldText, truncatePrintable } from '../../tables/core/event-builder.ts'
import type { EventDraft, Row, TableChange } from '../../tables/core/table.ts'
import type { Scheduled, ValidationResult } from '../settings/validation.ts'

/** What the key of a row of the cluster begins with that is about a scheduled check; its name follows. */
export const VALIDATION = 'validation '

/** What such a row says: what came of the check that time. */
export function resultIn(key: string, row: string): Scheduled & { readonly result: ValidationResult } {
  const result = JSON.parse(row) as ValidationResult
  return { name: key.slice(VALIDATION.length), check: result.check, every: result.every, result }
}

/**
 * A change of what came of a scheduled check: that it fails, once, and that it does not any more. What cannot
 * be judged neither begins a failure nor ends one.
 */
export function happeningOfValidation(key: string, { before, after }: TableChange): EventDraft | undefined {
  const name = truncatePrintable(key.slice(VALIDATION.length))
  const [was, is] = [isTold(before), isTold(after)]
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

const isTold = (row: Row | undefined) => typeof row?.since === 'number' && row.quiet !== true
