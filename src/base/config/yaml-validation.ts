import type { Document } from 'yaml'
import type { z } from 'zod'
import { truncatePrintable } from '../text/format/table.ts'
import { ConfigError, type ConfigIssue } from './config-error.ts'
import { findHiddenCharacter } from './typography.ts'
import { loadYaml, type YamlProblem, yaml } from './yaml/library.ts'
import { parseYamlSyntax, type YamlSyntax } from './yaml/parser.ts'
import { mayBeSecret } from './yaml/secret-keys.ts'
import { YamlValueReader } from './yaml/values.ts'

const NOTIFIER_SECTIONS = [
  'netq-notifier',
  'notifier-integrations',
  'notifier-filters',
  'notifier-silences',
] as const

/** The notifier's sections of netq.yml, which are identical on all servers of a cluster. */
export type NotifierSection = (typeof NOTIFIER_SECTIONS)[number]

export const isNotifierSection = (name: string): name is NotifierSection =>
  NOTIFIER_SECTIONS.some((known) => known === name)

/** Sections of NetQ's own netq.yml. nvidia-netq-yml.ts reads, ignores or rejects them. */
export const NVIDIA_SECTIONS: readonly string[] = ['backend', 'docker', 'netqd', 'netq-cli', 'netq-commands']

/** Schema of a config file that validates the given sections and accepts the other known ones unchecked. */
export function configFileSchema<Shape extends z.core.$ZodLooseShape>(zod: typeof z, validated: Shape) {
  const names = ['netq-agent', ...NOTIFIER_SECTIONS, 'netq-stats', 'netq-backup', 'user-commands']
  const known = Object.fromEntries(
    [...names, ...NVIDIA_SECTIONS].map((name) => [name, zod.unknown().optional()]),
  )
  return strictMappingSchema(
    zod,
    { ...known, ...validated } as Shape,
    'expected sections such as `netq-agent:`',
    names,
  )
}

/** A config file that is parsed but not yet validated. */
export interface ParsedYamlFile extends YamlSyntax {
  readonly path: string
  /** The document as plain values; {} for an empty file. */
  readonly value: Record<string, unknown>
  /** Returns the values with the types that another schema wants. Throws like parseYamlFile. */
  readAs(schema: z.ZodType): Record<string, unknown>
}

/**
 * Parses a YAML or JSON file that a user wrote.
 * @param schema decides the type of each scalar (see yaml/values.ts). The caller still has to validate.
 * @throws ConfigError if the text is not valid YAML or not a mapping
 */
export async function parseYamlFile(path: string, text: string, schema?: z.ZodType): Promise<ParsedYamlFile> {
  await loadYaml()
  const { problems, ...syntax } = parseYamlSyntax(text)
  const { document } = syntax
  const toIssue = ({ offset, message }: YamlProblem) =>
    createIssueAtOffset({ path, ...syntax }, offset, message)
  const throwIfAny = (found: readonly YamlProblem[]) => {
    if (found.length > 0) throw new ConfigError(found.map(toIssue))
  }
  const readAs = (wanted?: z.ZodType) => {
    const reader = new YamlValueReader(document)
    const value = reader.read(document.contents, wanted) ?? {}
    throwIfAny(reader.problems)
    if (typeof value !== 'object' || Array.isArray(value))
      throwIfAny([{ offset: document.range[0], message: NOT_A_MAPPING }])
    return value as Record<string, unknown>
  }
  throwIfAny(problems)
  return { path, ...syntax, value: readAs(schema), readAs }
}

const NOT_A_MAPPING = 'expected a section such as `netq-agent:`, or other keys with values, at the top level'

/** Creates an issue located at the given key or list entry. */
export function createConfigIssue(
  file: ParsedYamlFile,
  keys: readonly PropertyKey[],
  message: string,
): ConfigIssue {
  return createIssueAtOffset(file, locateKey(file.document, keys).offset, message)
}

/**
 * Converts a schema issue. For an unknown key, the message lists the valid ones (see strictMappingSchema).
 */
export function toConfigIssues(issue: z.core.$ZodIssue, file: ParsedYamlFile): ConfigIssue[] {
  if (issue.code !== 'unrecognized_keys') return [createConfigIssue(file, issue.path, issue.message)]
  return issue.keys.map((key) =>
    createConfigIssue(file, [...issue.path, key], describeUnknownKey(issue, key, file)),
  )
}

/**
 * Names an unknown key, unless it may be part of a secret.
 * @param path of its mapping in the file
 */
export function describeUnknownKey(
  { path, message }: Pick<z.core.$ZodIssue, 'path' | 'message'>,
  key: string,
  { document }: ParsedYamlFile,
): string {
  const mapping = locateKey(document, path).node
  const validKeys = message.replace(VALID_KEYS_PREFIX, '').split(', ')
  if (!mayBeSecret(yaml.isMap(mapping) ? mapping : undefined, key, validKeys))
    return `unknown key \`${truncatePrintable(key)}\` (${message})`
  return `unknown key, which is not repeated because it may be part of a secret (${message}). Put a value with a comma in quotes, and a space after each key's colon`
}

const VALID_KEYS_PREFIX = 'valid keys: '

/** Schema of a mapping that allows only these keys. `typeMessage` is the error for a non-mapping. */
export function strictMappingSchema<Shape extends z.core.$ZodLooseShape>(
  { strictObject }: typeof z,
  shape: Shape,
  typeMessage: string,
  listedKeys: readonly string[] = Object.keys(shape),
): z.ZodObject<Shape, z.core.$strict> {
  const known = `${VALID_KEYS_PREFIX}${listedKeys.join(', ')}`
  return strictObject(shape, { error: ({ code }) => (code === 'unrecognized_keys' ? known : typeMessage) })
}

/** The parts of a YAML node or mapping entry that locate a key. */
type YamlNode = { range?: number[]; items?: YamlNode[]; key?: YamlNode; value?: unknown }

/** Returns the offset and the value of a key or list entry. A missing key is located at its parent. */
function locateKey(
  document: Document.Parsed,
  path: readonly PropertyKey[],
): { offset: number; node: unknown } {
  let node = document.contents as YamlNode | null | undefined
  let offset = node?.range?.[0] ?? 0
  for (const key of path) {
    const isIndex = typeof key === 'number'
    const item = isIndex ? node?.items?.[key] : node?.items?.find((pair) => String(pair.key?.value) === key)
    offset = (isIndex ? item : item?.key)?.range?.[0] ?? offset
    node = isIndex ? item : (item?.value as YamlNode | undefined)
  }
  return { offset, node }
}

/** Names a character of the line that looks like ASCII or like nothing, because it is the likely cause. */
function createIssueAtOffset(
  { path, lines, source }: YamlSyntax & { path: string },
  offset: number,
  message: string,
): ConfigIssue {
  const line = Math.max(1, lines.linePos(offset).line)
  const text = source.slice(lines.lineStarts[line - 1], lines.lineStarts[line]).replace(/\s#.*/, '')
  const punctuation = /[‐-―−‘-„]/.exec(text)?.[0]
  const char = punctuation ?? findHiddenCharacter(text)
  if (char === undefined) return { path, line, message }
  const kind = punctuation ? 'a typographic dash or quote' : 'a no-break or invisible space'
  const code = char.charCodeAt(0).toString(16).toUpperCase().padStart(4, '0')
  return { path, line, message: `${message}. The line contains ${kind} (U+${code}): retype it` }
}
