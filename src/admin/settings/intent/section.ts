import { z } from 'zod'
import { formatShortList } from '../../../base/text/format/short-list.ts'
import { isJsonObject } from '../../../base/text/parse/json.ts'
import { ApiError, apiErrors } from '../../../protocol/messages/errors.ts'
import { toRecordWrite } from '../../../settings/configuration-edit.ts'
import { MAX_CHECK_INPUT_CHARS } from '../../../settings/framework/configuration.ts'
import {
  type IntentRule,
  MAX_INTENT_RULES,
  omitStartTime,
  parseFileRules,
} from '../../../settings/intent/schema.ts'
import { readIntent } from '../../../store/settings/read.ts'
import { intentRuleSchema, listPortDoubts } from '../../uploads/intent-file.ts'
import { devicesSection } from '../devices/section.ts'
import { objectNameSchema } from '../framework/field-schemas.ts'
import {
  type EditContext,
  type Fields,
  omitEmpty,
  type PlanContext,
  type Section,
} from '../framework/section.ts'

const toItems = (items: readonly string[] = []) => (items.length > 1 ? items : items[0])

const toFields = ({
  kind,
  sources,
  targets,
  vlan,
  vrf,
  protocol,
  ports,
  probe,
}: Omit<IntentRule, 'name'>): Fields =>
  omitEmpty({
    from: toItems(sources),
    [kind]: toItems(targets),
    vlan,
    vrf,
    protocol,
    port: toItems(ports),
    probe,
  })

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
  hash: 'intent',
  schema: z.record(objectNameSchema, intentRuleSchema),
  maxObjects: MAX_INTENT_RULES,
  read: (hash) => new Map(parseFileRules(hash).map((rule) => [rule.name, toFields(rule)])),
  normalize: (value) => toFields(intentRuleSchema.parse(value)),
  findMistake: (written, name) =>
    name === 'rules' && isJsonObject(written) && Object.values(written).some(isJsonObject)
      ? 'only an intent file has `rules:`. Here, put the rules directly below `intent:`'
      : undefined,
  listDoubts: (written) => listPortDoubts(written).map((doubt) => ['port', doubt]),
  listWarnings: warnOfUnknownNodes,
  write({ stored, after, listChanged, now }) {
    const previous = parseFileRules(stored(intentSection))
    const kept = new Map(previous.map((rule) => [rule.name, omitStartTime(rule)]))
    for (const name of listChanged(intentSection)) kept.delete(name)
    const rules = [...after(intentSection)].map(
      ([name, value]) => kept.get(name) ?? { name, ...intentRuleSchema.parse(value) },
    )
    return [toRecordWrite('intent', 'rules', rules.length > 0 ? dateRules(rules, previous, now) : undefined)]
  },
}

/**
 * Adds the start times. A rule that has not changed keeps its time, and so its availability.
 * @throws ApiError if the rules are too large to store
 */
function dateRules(rules: readonly IntentRule[], previous: readonly IntentRule[], now: number): IntentRule[] {
  if (JSON.stringify(rules).length > MAX_CHECK_INPUT_CHARS)
    throw new ApiError(apiErrors.create('large-intent'))
  const known = new Map(previous.map((rule) => [JSON.stringify(omitStartTime(rule)), rule]))
  return rules.map((rule) => known.get(JSON.stringify(rule)) ?? { ...rule, since: now })
}

/** Replaces the rules of the file, and leaves the scheduled traces alone. */
export async function replaceIntent(
  { openStore, write }: EditContext,
  rules: readonly IntentRule[],
): Promise<void> {
  const dated =
    rules.length > 0 ? dateRules(rules, await readIntent(await openStore()), Date.now()) : undefined
  await write({ records: [toRecordWrite('intent', 'rules', dated)] })
}
