import { formatYaml } from '../../base/config/yaml/writer.ts'
import type { IntentRule } from './schema.ts'

/** Formats rules as an intent file, which is read back as the same rules. */
export function formatIntentFile(rules: readonly IntentRule[]): Promise<string> {
  return formatYaml({ rules: Object.fromEntries(rules.map((rule) => [rule.name, toWrittenRule(rule)])) })
}

function toWrittenRule({
  kind,
  sources,
  targets,
  vlan,
  vrf,
  protocol,
  ports = [],
  probe,
}: IntentRule): object {
  const port = toValueOrList(ports.map((range) => (range.includes('-') ? range : Number(range))))
  return { from: toValueOrList(sources), [kind]: toValueOrList(targets), vlan, vrf, protocol, port, probe }
}

/** An empty list becomes undefined, for which no key is written. */
const toValueOrList = (items: readonly unknown[]): unknown => (items.length > 1 ? items : items[0])
