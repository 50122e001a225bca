import { z } from 'zod'
import { MAX_CHECK_INPUT_CHARS } from '../../contracts/protocol/setting-writes.ts'
import { formatShortList } from '../../text/format/short-list.ts'
import { isJsonObject } from '../../text/parse/json.ts'
import { devicesSection } from '../devices/section.ts'
import { objectNameSchema } from '../framework/server/field-schemas.ts'
import {
  type Fields,
  omitEmpty,
  type PlanContext,
  refuse,
  type Section,
  toRecordCall,
} from '../framework/server/section.ts'
import type { StoredConfiguration } from '../framework/server/stored-configuration.ts'
import { type IntentRule, MAX_INTENT_RULES, omitStartTime } from './schema.ts'
import { intentRuleSchema, listPortDoubts } from './server/intent-file.ts'

const toItems = (items: readonly string[] = []) => (items.length > 1 ? items : items[0])

const toFields = ({
  kind,
  sources,
  targets,
  vrf,
  protocol,
  ports,
  probe,
}: Omit<IntentRule, 'name'>): Fields =>
  omitEmpty({ from: toItems(sources), [kind]: toItems(targets), vrf, protocol, port: toItems(ports), probe })

const readRules = ({ intent }: StoredConfiguration) => JSON.parse(intent.rules ?? '[]') as IntentRule[]

/** Neither a glob, a selector nor an address. */
const HOSTNAME_PATTERN = /^(?![\d.]+$)[\w.-]+$/
const toShortName = (hostname: string): string => hostname.split('.', 1)[0]!

function warnOfUnknownNodes({ agentHosts, after, listChanged }: PlanContext): string[] {
  const known = new Set([...agentHosts, ...after(devicesSection).keys()].map(toShortName))
  const unknown = listChanged(intentSection).flatMap((name) => {
    const { from = [], reach = [], never = [] } = after(intentSection).get(name) ?? {}
    return ([from, reach, never].flat() as string[])
      .filter((item) => HOSTNAME_PATTERN.test(item) && !known.has(toShortName(item)))
      .map((item) => `${item} (in ${name})`)
  })
  if (unknown.length === 0) return []
  return [
    `Warning: the intent names nodes that netq does not know: ${formatShortList(unknown)}. For all nodes, write '*'.`,
  ]
}

export const intentSection: Section<Fields> = {
  key: 'intent',
  noun: 'rule',
  summary: 'What must reach what, what never may, and which addresses are anycast.',
  schema: z.record(objectNameSchema, intentRuleSchema),
  maxObjects: MAX_INTENT_RULES,
  read: (stored) => new Map(readRules(stored).map((rule) => [rule.name, toFields(rule)])),
  normalize: (value) => toFields(intentRuleSchema.parse(value)),
  findMistake: (written, name) =>
    name === 'rules' && isJsonObject(written) && Object.values(written).some(isJsonObject)
      ? 'only an intent file has `rules:`. Here, put the rules directly below `intent:`'
      : undefined,
  listDoubts: (written) => listPortDoubts(written).map((doubt) => ['port', doubt]),
  listWarnings: warnOfUnknownNodes,
  write({ stored, after, listChanged, now }) {
    // A rule that has not changed keeps its time, and so its availability.
    const kept = new Map(readRules(stored).map((rule) => [rule.name, rule]))
    for (const name of listChanged(intentSection)) kept.delete(name)
    const rules = [...after(intentSection)].map(
      ([name, value]) => kept.get(name) ?? { name, ...intentRuleSchema.parse(value), since: now },
    )
    if (JSON.stringify(rules.map(omitStartTime)).length > MAX_CHECK_INPUT_CHARS)
      refuse('the intent is too large: replace long lists with labels or prefixes')
    return [toRecordCall('intent', 'rules', rules.length > 0 ? rules : undefined)]
  },
}
