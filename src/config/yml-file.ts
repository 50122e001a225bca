import type { Document, LineCounter, Node } from 'yaml'
import type { z } from 'zod'

const NOTIFIER_SECTIONS = [
  'netq-notifier',
  'notifier-integrations',
  'notifier-filters',
  'notifier-silences',
] as const

/** The sections of netq.yml that say what the notifier does: the same on all the servers of a cluster. */
export type NotifierSection = (typeof NOTIFIER_SECTIONS)[number]

export const isNotifierSection = (name: string): name is NotifierSection =>
  NOTIFIER_SECTIONS.some((known) => known === name)

/** A file of sections: these are validated, the other known ones are left to whom they concern. */
export function configFileSchema<Shape extends z.core.$ZodLooseShape>(zod: typeof z, validated: Shape) {
  const known = Object.fromEntries(
    ['netq-agent', ...NOTIFIER_SECTIONS, 'netq-stats', 'netq-backup', 'user-commands'].map((name) => [
      name,
      zod.unknown().optional(),
    ]),
  )
  return sectionSchema(zod, { ...known, ...validated } as Shape, 'expected sections such as `netq-agent:`')
}

/** What is wrong at one place of a configuration. */
export interface ConfigIssue {
  readonly path: string
  /** Absent: it is about the file. */
  readonly line?: number
  readonly message: string
}

/** All that is wrong with the configuration. */
export class ConfigError extends Error {
  readonly issues: readonly ConfigIssue[]

  constructor(issues: readonly ConfigIssue[]) {
    super(issues.map(formatIssue).join('\n'))
    this.issues = issues
  }

  /** One line a mistake, each with its file and line. */
  get lines(): string[] {
    return this.issues.map(formatIssue)
  }
}

function formatIssue({ path, line, message }: ConfigIssue): string {
  return `${path}${line === undefined ? '' : `, line ${line}`}: ${message}`
}

/** A configuration file, parsed and not yet validated. */
export interface ParsedYamlFile {
  readonly path: string
  readonly document: Document.Parsed
  readonly lines: LineCounter
  /** What the document says, as plain values; no section: {}. */
  readonly value: Record<string, unknown>
}

/** @throws ConfigMistakes if the text is no YAML, or not one map of sections */
export async function parseYamlFile(path: string, text: string): Promise<ParsedYamlFile> {
  const { isMap, LineCounter, parseDocument } = await import('yaml')
  const lines = new LineCounter()
  const document = parseDocument(text, { lineCounter: lines, prettyErrors: false })
  if (document.errors.length > 0) {
    throw new ConfigError(
      document.errors.map((error) =>
        createIssueAtOffset(path, lines, error.pos[0], `not valid YAML (${error.message})`),
      ),
    )
  }
  if (document.contents !== null && !isMap(document.contents)) {
    throw new ConfigError([
      createIssueAtOffset(path, lines, document.range[0], 'expected a section such as `netq-agent:`'),
    ])
  }
  try {
    return { path, document, lines, value: document.toJS() ?? {} }
  } catch (error) {
    // An alias of nothing, or aliases that multiply to more than the library is willing to build.
    throw new ConfigError([
      createIssueAtOffset(path, lines, 0, `not valid YAML (${(error as Error).message})`),
    ])
  }
}

/** A mistake at this key or entry of a list. */
export function createConfigIssue(
  file: ParsedYamlFile,
  keys: readonly PropertyKey[],
  message: string,
): ConfigIssue {
  return createIssueAtOffset(file.path, file.lines, findKeyOffset(file.document, keys), message)
}

/**
 * What a schema found wrong; a key that is not known is named with those that are (`section` below says
 * them).
 */
export function toConfigIssues(issue: z.core.$ZodIssue, file: ParsedYamlFile): ConfigIssue[] {
  if (issue.code !== 'unrecognized_keys') return [createConfigIssue(file, issue.path, issue.message)]
  return issue.keys.map((key) =>
    createConfigIssue(file, [...issue.path, key], `unknown key \`${key}\` (${issue.message})`),
  )
}

/**
 * A map of exactly these keys.
 * @param typeMessage the sentence for what is no map
 */
export function sectionSchema<Shape extends z.core.$ZodLooseShape>(
  { strictObject }: typeof z,
  shape: Shape,
  typeMessage: string,
): z.ZodObject<Shape, z.core.$strict> {
  const known = `valid keys: ${Object.keys(shape).join(', ')}`
  return strictObject(shape, { error: ({ code }) => (code === 'unrecognized_keys' ? known : typeMessage) })
}

/**
 * Where a key stands; for an entry of a list, where the entry stands. What is missing stands where its map
 * does.
 */
function findKeyOffset(document: Document.Parsed, path: readonly PropertyKey[]): number {
  let node = document.contents as Node | null
  let offset = node?.range?.[0] ?? 0
  for (const key of path) {
    const collection = node as {
      items?: { key?: { value?: unknown; range?: number[] }; value?: unknown }[]
    } | null
    const items = collection?.items ?? []
    if (typeof key === 'number') {
      node = (items[key] as unknown as Node) ?? null
      offset = node?.range?.[0] ?? offset
      continue
    }
    const pair = items.find((item) => String(item.key?.value) === key)
    offset = pair?.key?.range?.[0] ?? offset
    node = (pair?.value ?? null) as Node | null
  }
  return offset
}

function createIssueAtOffset(path: string, lines: LineCounter, offset: number, message: string): ConfigIssue {
  return { path, line: Math.max(1, lines.linePos(offset).line), message: message }
}
