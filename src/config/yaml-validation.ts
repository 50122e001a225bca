import type { Document, LineCounter } from 'yaml'
import type { z } from 'zod'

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

/** Schema of a config file that validates the given sections and accepts the other known ones unchecked. */
export function configFileSchema<Shape extends z.core.$ZodLooseShape>(zod: typeof z, validated: Shape) {
  const names = ['netq-agent', ...NOTIFIER_SECTIONS, 'netq-stats', 'netq-backup', 'user-commands']
  const known = Object.fromEntries(names.map((name) => [name, zod.unknown().optional()]))
  return strictMappingSchema(
    zod,
    { ...known, ...validated } as Shape,
    'expected sections such as `netq-agent:`',
  )
}

/** A validation error at one location in a config file. */
export interface ConfigIssue {
  readonly path: string
  /** Absent if the issue concerns the whole file. */
  readonly line?: number
  readonly message: string
}

/** Carries all issues found in the configuration. */
export class ConfigError extends Error {
  readonly issues: readonly ConfigIssue[]

  constructor(issues: readonly ConfigIssue[], options?: ErrorOptions) {
    super(issues.map(formatIssue).join('\n'), options)
    this.issues = issues
  }

  /** One line per issue, with its file and line number. */
  get lines(): string[] {
    return this.issues.map(formatIssue)
  }
}

function formatIssue({ path, line, message }: ConfigIssue): string {
  return `${path}${line === undefined ? '' : `, line ${line}`}: ${message}`
}

/** A config file that is parsed but not yet validated. */
export interface ParsedYamlFile {
  readonly path: string
  readonly document: Document.Parsed
  readonly lines: LineCounter
  /** The document as plain values; {} for an empty file. */
  readonly value: Record<string, unknown>
}

/** @throws ConfigError if the text is not valid YAML or not a mapping of sections */
export async function parseYamlFile(path: string, text: string): Promise<ParsedYamlFile> {
  const { isMap, LineCounter, parseDocument } = await import('yaml')
  const lines = new LineCounter()
  const document = parseDocument(text, { lineCounter: lines, prettyErrors: false })
  const issueAt = (offset: number, message: string) => createIssueAtOffset(path, lines, offset, message)
  const issues = document.errors.map(({ pos, message }) => issueAt(pos[0], `not valid YAML (${message})`))
  if (issues.length > 0) throw new ConfigError(issues)
  if (document.contents !== null && !isMap(document.contents))
    throw new ConfigError([issueAt(document.range[0], 'expected a section such as `netq-agent:`')])
  try {
    return { path, document, lines, value: document.toJS() ?? {} }
  } catch (error) {
    // An unresolved alias, or alias expansion beyond the library's limit.
    throw new ConfigError([issueAt(0, `not valid YAML (${(error as Error).message})`)], { cause: error })
  }
}

/** Creates an issue located at the given key or list entry. */
export function createConfigIssue(
  file: ParsedYamlFile,
  keys: readonly PropertyKey[],
  message: string,
): ConfigIssue {
  return createIssueAtOffset(file.path, file.lines, findKeyOffset(file.document, keys), message)
}

/**
 * Converts a schema issue. For an unknown key, the message lists the valid ones (see strictMappingSchema).
 */
export function toConfigIssues(issue: z.core.$ZodIssue, file: ParsedYamlFile): ConfigIssue[] {
  if (issue.code !== 'unrecognized_keys') return [createConfigIssue(file, issue.path, issue.message)]
  return issue.keys.map((key) =>
    createConfigIssue(file, [...issue.path, key], `unknown key \`${key}\` (${issue.message})`),
  )
}

/** Schema of a mapping that allows only these keys. `typeMessage` is the error for a non-mapping. */
export function strictMappingSchema<Shape extends z.core.$ZodLooseShape>(
  { strictObject }: typeof z,
  shape: Shape,
  typeMessage: string,
): z.ZodObject<Shape, z.core.$strict> {
  const known = `valid keys: ${Object.keys(shape).join(', ')}`
  return strictObject(shape, { error: ({ code }) => (code === 'unrecognized_keys' ? known : typeMessage) })
}

/** The parts of a YAML node or mapping entry that locate a key. */
type YamlNode = { range?: number[]; items?: YamlNode[]; key?: YamlNode; value?: unknown }

/** Returns the source offset of a key or list entry. A missing key is located at its parent. */
function findKeyOffset(document: Document.Parsed, path: readonly PropertyKey[]): number {
  let node = document.contents as YamlNode | null | undefined
  let offset = node?.range?.[0] ?? 0
  for (const key of path) {
    const isIndex = typeof key === 'number'
    const item = isIndex ? node?.items?.[key] : node?.items?.find((pair) => String(pair.key?.value) === key)
    offset = (isIndex ? item : item?.key)?.range?.[0] ?? offset
    node = isIndex ? item : (item?.value as YamlNode | undefined)
  }
  return offset
}

function createIssueAtOffset(path: string, lines: LineCounter, offset: number, message: string): ConfigIssue {
  return { path, line: Math.max(1, lines.linePos(offset).line), message }
}
