import { z } from 'zod'
import { normalizeHostname } from '../../../base/text/net/hostname.ts'
import { ApiError, apiErrors } from '../../../protocol/messages/errors.ts'
import { createExpectedCable, type ExpectedCable } from '../../../settings/blueprint/schema.ts'
import type { RecordWrite } from '../../../settings/configuration-edit.ts'
import { MAX_CHECK_INPUT_CHARS } from '../../../settings/framework/configuration.ts'
import { validateField } from '../../../settings/framework/field-errors.ts'
import { BLUEPRINT_FIELD } from '../../../store/settings/read.ts'
import { findCableNameProblem } from '../../uploads/blueprint/parse.ts'
import { parsePtmOptions } from '../../uploads/blueprint/ptm-options.ts'
import {
  type EditContext,
  type Objects,
  type PlanContext,
  type Problem,
  refuse,
  type Section,
  type StoredHash,
} from '../framework/section.ts'

const END_RULE = 'a node and its port, such as leaf01:swp51'
/**
 * A port may have colons, because it can be a MAC address or a breakout port. A node that has one is quoted.
 */
const END_PATTERN = /^("(?:[^"]|"")*"|[^:]+):(.+)$/

/** The far end, then any of ptmd's options: `spine01:swp1 match_type=portdescr,match_hostname=fqdn`. */
const PEER_PATTERN = /^((?:"(?:[^"]|"")*"|[^:]*):(?:"(?:[^"]|"")*"|.*?)|.*?)(?: (\w+=.*))?$/s

const peerSchema = z
  .string('a cable must be written as `leaf01:swp51: spine01:swp1`')
  .describe('the other end, such as spine01:swp1, and any options, such as match_type=portdescr')

const quote = (name: string): string => `"${name.replaceAll('"', '""')}"`
const unquote = (text: string): string =>
  /^".*"$/s.test(text) ? text.slice(1, -1).replaceAll('""', '"') : text

/** Quotes the names that would otherwise be read as another end, or as an option. */
function formatEnd(node: string, port: string): string {
  const nodeText = /^"|:/.test(node) ? quote(node) : node
  const portText = /^"| \w+=/.test(port) ? quote(port) : port
  return `${nodeText}:${portText}`
}

function splitEnd(end: string): [node: string, port: string] {
  const [, node = '', port = ''] = END_PATTERN.exec(end)?.map((part) => unquote(part.trim())) ?? []
  return [node, port]
}

const toName = ([node, port]: ExpectedCable): string => formatEnd(node, port)
const toPeer = ([, , peer, peerPort, options]: ExpectedCable): string =>
  `${formatEnd(peer, peerPort)}${options ? ` ${options}` : ''}`

function splitPeer(text: string): { end: string; options: string } {
  const [, end = '', options = ''] = PEER_PATTERN.exec(text)!
  return { end, options }
}

const readCables = (hash: StoredHash): ExpectedCable[] => JSON.parse(hash[BLUEPRINT_FIELD] ?? '[]')

function parseEnd(end: string, subject: string): [node: string, port: string] {
  const [node, port] = splitEnd(end)
  if (!node || !port) refuse(`${subject} must be ${END_RULE}`)
  const problem = findCableNameProblem([node, port])
  return problem ? refuse(problem) : [node, port]
}

function toCable(name: string, peer: string): ExpectedCable {
  const { end, options } = splitPeer(peer)
  const parsed = parsePtmOptions(options)
  if (parsed.problems.length > 0) refuse(parsed.problems.join('; '))
  return createExpectedCable(
    [...validateField('name', () => parseEnd(name, 'the name')), ...parseEnd(end, 'the other end')],
    parsed.options,
  )
}

/** The spellings of a hostname name the same end. */
const listEnds = (name: string, peer: string): string[] =>
  [name, splitPeer(peer).end].map(splitEnd).map(([node, port]) => formatEnd(normalizeHostname(node), port))

function normalizeCable(peer: string, name: string): string {
  const cable = toCable(name, peer)
  if (toName(cable) !== name)
    refuse(`remove the spaces or quotes around the node and the port: ${toName(cable)}`)
  const [near, far] = listEnds(name, toPeer(cable))
  if (near === far) refuse('it is linked to itself; correct one end')
  return toPeer(cable)
}

/** Keeps one of a cable that is listed from both ends: the stored one, or else the first. */
function dropRepeatedCables(cables: Map<string, string>, before: Objects<string>): void {
  const seen = new Set<string>()
  const storedFirst = [...cables].sort(([a], [b]) => Number(before.has(b)) - Number(before.has(a)))
  for (const [name, peer] of storedFirst) {
    const identity = JSON.stringify([listEnds(name, peer).sort(), splitPeer(peer).options])
    if (seen.has(identity)) cables.delete(name)
    seen.add(identity)
  }
}

function listSharedPorts({ after, listChanged }: PlanContext): Problem[] {
  const changed = new Set(listChanged(blueprintSection))
  const ends = [...after(blueprintSection)].flatMap(([name, peer]) =>
    listEnds(name, peer).map((end) => ({ end, name })),
  )
  return [...Map.groupBy(ends, ({ end }) => end)].flatMap(([end, users]): Problem[] => {
    const name = users.findLast((user) => changed.has(user.name))?.name
    const other = users.find((user) => user.name !== name)?.name
    if (name === undefined || other === undefined) return []
    return [[name, `${end} is also an end of the cable ${other}. Correct or remove one, or use prune`]]
  })
}

/** No cables delete the blueprint. Throws ApiError if it is too large. */
function toBlueprintWrite(cables: readonly ExpectedCable[]): RecordWrite {
  const text = cables.length > 0 ? JSON.stringify(cables) : ''
  if (text.length > MAX_CHECK_INPUT_CHARS) throw new ApiError(apiErrors.create('large-blueprint'))
  return { hash: 'blueprint', field: BLUEPRINT_FIELD, text }
}

export const blueprintSection: Section<string> = {
  key: 'blueprint',
  noun: 'cable',
  summary: 'The expected cabling. Each cable is named after one of its ends, such as leaf01:swp51.',
  hash: 'blueprint',
  isForAdministrators: true,
  schema: z.record(z.string().regex(END_PATTERN, `the name must be ${END_RULE}`), peerSchema),
  read: (hash) => new Map(readCables(hash).map((cable) => [toName(cable), toPeer(cable)])),
  normalize: normalizeCable,
  complete: dropRepeatedCables,
  listProblems: listSharedPorts,
  write({ stored, after, listChanged }) {
    const kept = new Map(readCables(stored(blueprintSection)).map((cable) => [toName(cable), cable]))
    for (const name of listChanged(blueprintSection)) kept.delete(name)
    const cables = [...after(blueprintSection)].map(([name, peer]) => kept.get(name) ?? toCable(name, peer))
    return [toBlueprintWrite(cables)]
  },
}

/** Replaces all cables. None deletes the blueprint. */
export async function replaceBlueprint(
  { write }: EditContext,
  cables: readonly ExpectedCable[],
): Promise<void> {
  await write({ records: [toBlueprintWrite(cables)] })
}
