import { createNodeMatcher, isLabelSelector, type LabeledNode } from '../../base/text/net/node-selector.ts'
import { hasSilenceEnded } from '../../protocol/notifier/silence.ts'
import type { NotifierSettings } from './parse.ts'

/** Lists the selectors in the `hostname` rules of the filters and of the silences that have not ended. */
function listRuleSelectors({ filters, silences }: NotifierSettings, now: number): string[] {
  const rules = [...filters, ...silences.filter((silence) => !hasSilenceEnded(silence, now))].map(
    ({ rule }) => rule,
  )
  return [...new Set(rules.map(({ hostname = '' }) => hostname).filter(isLabelSelector))]
}

/** Resolves the label selectors of all rules, so that routing needs nothing but the settings. */
export async function withSelectedHosts(
  settings: NotifierSettings,
  readNodes: () => Promise<readonly LabeledNode[]>,
): Promise<NotifierSettings> {
  // An ended silence still matches the events from before its end.
  const selectors = listRuleSelectors(settings, 0)
  if (selectors.length === 0) return settings
  const nodes = await readNodes()
  const select = (selector: string) =>
    nodes.filter(createNodeMatcher(selector)).map(({ hostname }) => hostname)
  return {
    ...settings,
    selectedHosts: Object.fromEntries(selectors.map((selector) => [selector, select(selector)])),
  }
}
