import type { Alert } from '../../protocol/alerts/alert.ts'
import type { InEffectCounts } from '../../protocol/alerts/in-effect.ts'
import { isSilenceActive } from '../../protocol/notifier/silence.ts'
import type { QueryDataSources } from '../core/handler.ts'

/** Counts the acknowledged alerts, the active silences and what `show acceptances` lists. */
export async function countInEffect(
  alerts: readonly Alert[],
  { store, acceptanceUses }: QueryDataSources,
  now: number,
): Promise<InEffectCounts> {
  const [silences, uses] = await Promise.all([store.silences(), acceptanceUses(now)])
  return {
    acknowledgments: alerts.filter(({ state }) => state === 'acknowledged').length,
    silences: silences.filter((silence) => isSilenceActive(silence, now)).length,
    acceptances: uses.filter(({ isInEffect }) => isInEffect).length,
  }
}
