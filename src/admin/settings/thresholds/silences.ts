/** A rule's `suppress_until` is a silence, which is written in the same edit as the rule. */

import { toSettledTime } from '../../../base/platform/clock.ts'
import {
  appendSilence,
  type RawNotifierSections,
  removeSilences,
  requireSilenceLimit,
} from '../../../notifier/config/silence-edits.ts'
import { serializeSections } from '../../../notifier/store/settings-sync.ts'
import { apiErrors } from '../../../protocol/messages/errors.ts'
import { coversThresholdRule, type SilenceRule } from '../../../protocol/notifier/silence.ts'
import type { RecordWrite } from '../../../settings/configuration-edit.ts'
import { readSettledTime } from '../../../store/read/store-clock.ts'
import { decryptText } from '../../../store/secrets/records.ts'
import { buildGuard } from '../framework/guard.ts'
import { EditConflictError, type EditContext, type PlanContext } from '../framework/section.ts'
import { buildPlannedSections, notifierSection, toNotifierWrites } from '../notifier/section.ts'

/** Returns a context whose write also replaces the rule's silence. 0 ends it, and undefined keeps it. */
export function withSuppression(
  context: EditContext,
  name: string,
  seconds: number | undefined,
  by: string,
): EditContext {
  if (seconds === undefined) return context
  return withSilenceEdit(context, (sections, settledNow) => {
    removeSilences(sections, (entry) => coversThresholdRule(entry, name))
    if (seconds === 0) return
    const now = Date.now()
    appendSilence(sections, { rule: { rule: name }, until: now + 1000 * seconds, by }, now, settledNow)
    requireSilenceLimit(sections)
  })
}

/** Returns a context whose write also ends the rule's silences, so that no later rule inherits them. */
export const withoutSilences = (context: EditContext, name: string): EditContext =>
  withSilenceEdit(context, (sections) => removeRuleSilences(sections, [name]))

/** Lists the writes that end the silences of the rules that a plan deletes. */
export async function planSilenceRemoval(
  context: PlanContext,
  names: readonly string[],
): Promise<RecordWrite[]> {
  const sections = await buildPlannedSections(context)
  const before = serializeSections(sections)
  removeRuleSilences(sections, names)
  const text = serializeSections(sections)
  return text === before ? [] : toNotifierWrites(Number(context.stored(notifierSection).version ?? 0), text)
}

function removeRuleSilences(sections: RawNotifierSections, names: readonly string[]): void {
  removeSilences(sections, ({ rule }) => names.some((name) => name === (rule as SilenceRule | null)?.rule))
}

function withSilenceEdit(
  { openStore, write }: EditContext,
  edit: (sections: RawNotifierSections, settledNow: number) => void,
): EditContext {
  return {
    openStore,
    async write({ records }) {
      const store = await openStore()
      const stored = await store.redis.hgetall(store.keys.settings)
      const previous = decryptText(store.readKey, 'settings', stored.text ?? '')
      const sections = JSON.parse(previous || '{}') as RawNotifierSections
      const before = serializeSections(sections)
      edit(sections, await readSettledTime(store, toSettledTime(Date.now())))
      const text = serializeSections(sections)
      const silenceWrites = text === before ? [] : await toNotifierWrites(Number(stored.version ?? 0), text)
      // Even without a write, the master must confirm that it has no silence that this replica lacks.
      const guards = [buildGuard('settings', stored, ['version'])]
      const result = await write({ records: [...records, ...silenceWrites], guards })
      if (result.outcome === 'TAKEN') throw new EditConflictError(apiErrors.create('configuration-outdated'))
      return result
    },
  }
}
