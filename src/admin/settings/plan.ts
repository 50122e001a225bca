import { isDeepStrictEqual } from 'node:util'
import { ConfigError } from '../../base/config/config-error.ts'
import { formatHoldNotice } from '../../protocol/values/held-device.ts'
import type { RecordWrite } from '../../settings/configuration-edit.ts'
import type { ApplyRequest, ApplyResult, ObjectChange } from '../../settings/framework/configuration.ts'
import { listHeldDevices } from './devices/section.ts'
import { listObjectChanges } from './differences.ts'
import { listSecretFields } from './document.ts'
import { ConfigurationReader } from './file-reader.ts'
import {
  type Configuration,
  describeRefusal,
  type Objects,
  type PlanContext,
  type PlanInputs,
  type Section,
} from './framework/section.ts'
import { SECTIONS } from './sections.ts'

const FOR_ADMINISTRATORS =
  'an API token cannot change this section. Leave it out, or as an administrator run: netq apply'

export interface ConfigurationPlan {
  readonly result: ApplyResult
  readonly records: RecordWrite[]
}

/** Finds what a request changes, and the writes that do it. Throws ConfigError if anything is invalid. */
export async function planConfiguration(
  request: ApplyRequest,
  inputs: PlanInputs,
): Promise<ConfigurationPlan> {
  const reader = await ConfigurationReader.open(request)
  const getHash = ({ hash }: Section) => inputs.stored[hash]!
  const before = new Map(SECTIONS.map((section) => [section, section.read(getHash(section), inputs.stored)]))
  const after = new Map(before)
  const changes = new Map<Section, ObjectChange[]>()
  const context: PlanContext = {
    ...inputs,
    stored: getHash,
    before: before.get.bind(before) as Configuration,
    after: after.get.bind(after) as Configuration,
    listChanged: (section) => changes.get(section)?.map(({ name }) => name) ?? [],
    isListed: (section, name) => reader.isListed(section, name),
    hasSecrets: (section, name) => reader.hasSecrets(section, name),
  }
  for (const section of SECTIONS) {
    const stored = context.before(section)
    const listed = await reader.read(section, context)
    if (!listed) continue
    const objects = request.prune ? listed : mergeObjects(section, stored, listed)
    const { name = '' } = request
    const isForbidden = section.isForAdministrators === true && !inputs.isAdministrator
    if (isForbidden && request.do) {
      reader.report(section, '', FOR_ADMINISTRATORS)
      continue
    }
    const expired = [...stored.keys()].filter((one) => section.hasExpired?.(stored.get(one), inputs.now))
    if (request.do === 'add' && stored.has(name) && !expired.includes(name))
      reader.report(section, name, 'this name is taken', 'name')
    if (request.do === 'delete' && !objects.delete(name)) reader.report(section, name, 'it does not exist')
    section.complete?.(objects, stored)
    const { maxObjects = Infinity, builtInCount = 0 } = section
    for (const one of expired) if (objects.size > maxObjects && !listed.has(one)) objects.delete(one)
    const differences = listObjectChanges(section, stored, objects, reader.isResolved.bind(reader, section))
    // A token may apply an administrator's export, as long as these sections stay as they are.
    if (isForbidden && differences.length > 0) reader.report(section, '', FOR_ADMINISTRATORS)
    else if (objects.size > Math.max(stored.size, maxObjects + builtInCount))
      reader.report(
        section,
        '',
        `there can be at most ${maxObjects}${builtInCount ? ', besides the default ones' : ''}`,
      )
    after.set(section, objects)
    changes.set(section, differences)
  }
  reader.requireValid()
  for (const section of SECTIONS) {
    for (const problem of section.listProblems?.(context) ?? []) reader.report(section, ...problem)
    for (const name of listRedirected(section, context))
      reader.report(section, name, 'its address, proxy or protocol changes, so give all of its secrets again')
  }
  reader.requireValid()
  const changed = SECTIONS.filter((section) => context.listChanged(section).length > 0)
  const kept = [...reader.keptReferences].join(', ')
  const held = listHeldDevices(context)
  const warnings = [
    ...reader.warnings,
    ...changed.flatMap((section) => section.listWarnings?.(context) ?? []),
    ...(kept && request.text !== undefined
      ? [`The stored secrets stay where these are not set: ${kept}.`]
      : []),
    ...held.map(formatHoldNotice),
  ]
  const records = await listWrites(changed, context)
  const { dryRun = false } = request
  return {
    result: { dryRun, changes: [...changes.values()].flat(), sources: reader.listSources(), held, warnings },
    records: dryRun ? [] : records,
  }
}

/**
 * In an ordered section, the listed objects that exist take each other's places. A new one goes before the
 * next listed one, or else before `default`.
 */
function mergeObjects({ isOrdered }: Section, stored: Objects, listed: Objects): Map<string, unknown> {
  const merged = new Map([...stored, ...listed])
  if (!isOrdered) return merged
  const existing = [...listed.keys()].filter((name) => stored.has(name))
  const order = [...stored.keys()].map((name) => (listed.has(name) ? existing.shift()! : name))
  const isDefaultLast = order.at(-1) === 'default' && !listed.has('default')
  let position = order.length - (isDefaultLast ? 1 : 0)
  for (const name of [...listed.keys()].reverse()) {
    if (stored.has(name)) position = order.indexOf(name)
    else order.splice(position, 0, name)
  }
  return new Map(order.map((name) => [name, merged.get(name)]))
}

/** Lists the objects that would send a stored secret to a new place. */
function listRedirected(section: Section, { before, after, hasSecrets }: PlanContext): string[] {
  const { getDestination } = section
  if (!getDestination) return []
  return [...after(section)].flatMap(([name, value]) => {
    if (hasSecrets(section, name) || listSecretFields(section, value).length === 0) return []
    const previous = getDestination(before(section).get(name), before)
    return isDeepStrictEqual(previous, getDestination(value, after)) ? [] : name
  })
}

async function listWrites(changed: readonly Section[], context: PlanContext): Promise<RecordWrite[]> {
  try {
    const writers = [...new Set(changed.map(({ write }) => write))]
    const records = (await Promise.all(writers.map(async (write) => write(context)))).flat()
    // A later section may amend the record of an earlier one, as a deleted threshold ends its silences.
    return [...new Map(records.map((record) => [`${record.hash} ${record.field}`, record])).values()]
  } catch (error) {
    const message = describeRefusal(error)
    throw new ConfigError([{ path: 'the configuration', message }], { cause: error })
  }
}
