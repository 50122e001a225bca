import { isDeepStrictEqual } from 'node:util'
import { z } from 'zod'
import {
  ConfigError,
  type ConfigIssue,
  createConfigIssue,
  formatIssue,
  type ParsedYamlFile,
  parseYamlFile,
  strictMappingSchema,
  toConfigIssues,
} from '../../config/yaml-validation.ts'
import { ApiError } from '../../contracts/messages/errors.ts'
import {
  type ApplyRequest,
  isSecretReference,
  SECRET_REFERENCE_PATTERN,
} from '../../contracts/settings/configuration.ts'
import { truncatePrintable } from '../../text/format/table.ts'
import { isJsonObject } from '../../text/parse/json.ts'
import { documentSchema, isList, replaceSecrets, SECTIONS, toFields, versionSchema } from './document.ts'
import { InvalidObjectError, type PlanContext, refuse, type Section } from './section.ts'

const MAX_REPORTED_ISSUES = 100

/** Reads the objects of a request, and collects their mistakes with the line of each. */
export class ConfigurationReader {
  /** The references that the caller did not resolve, and for which the stored secret is kept. */
  readonly keptReferences = new Set<string>()
  private readonly file: ParsedYamlFile
  private readonly request: ApplyRequest
  private readonly secrets: ReadonlyMap<string, string>
  private readonly issues: ConfigIssue[] = []
  /** By section and name. */
  private readonly listed = new Map<string, { readonly path: PropertyKey[]; hasSecrets: boolean }>()

  private constructor(file: ParsedYamlFile, request: ApplyRequest) {
    this.file = file
    this.request = request
    this.secrets = new Map(request.secrets)
  }

  /** Throws ConfigError unless the request has a document with known sections. */
  static async open(request: ApplyRequest): Promise<ConfigurationReader> {
    const { file: path = 'the request', text = JSON.stringify(toDocument(request)) } = request
    const file = await parseYamlFile(path, text, documentSchema)
    const known = Object.fromEntries(SECTIONS.map(({ key }) => [key, z.unknown().optional()]))
    const { error } = strictMappingSchema(z, { version: versionSchema, ...known }, '').safeParse(file.value)
    if (error) throw new ConfigError(error.issues.flatMap((issue) => toConfigIssues(issue, file)))
    if (!SECTIONS.some(({ key }) => key in file.value))
      throw new ConfigError([{ path, message: 'it has no section. For an example, run: netq export' }])
    return new ConfigurationReader(file, request)
  }

  get warnings(): string[] {
    return this.file.warnings.map(formatIssue)
  }

  isListed({ key }: Section, name: string): boolean {
    return this.listed.has(`${key} ${name}`)
  }

  hasSecrets({ key }: Section, name: string): boolean {
    return this.listed.get(`${key} ${name}`)?.hasSecrets === true
  }

  /** Returns the valid objects of a section, or undefined if the request lacks it. */
  async read(section: Section, context: PlanContext): Promise<Map<string, unknown> | undefined> {
    const written = this.file.value[section.key]
    if (written === undefined) return undefined
    if (!(isList(section) ? Array.isArray(written) : isJsonObject(written))) {
      const expected = isList(section) ? 'a list of entries with a `name`, or []' : 'a mapping by name, or {}'
      return void this.report(section, '', `expected ${expected}`)
    }
    const objects = new Map<string, unknown>()
    for (const [key, value] of Object.entries(written as object)) {
      const name = isList(section) ? String(toFields(value).name ?? '') : key
      const id = `${section.key} ${name}`
      const isRepeated = name !== '' && this.listed.has(id)
      this.listed.set(id, { path: [isList(section) ? Number(key) : key], hasSecrets: true })
      try {
        if (isRepeated) refuse('this name is used twice')
        const valid = await this.readObject(section, name, value, context)
        if (valid !== undefined) objects.set(name, valid)
      } catch (error) {
        if (!(error instanceof InvalidObjectError || error instanceof ApiError)) throw error
        this.report(section, name, error.message.replace(' Nothing was changed.', ''))
      }
    }
    return objects
  }

  report({ key }: Section, name: string, problem: string, inner: readonly PropertyKey[] = []): void {
    if (this.issues.length >= MAX_REPORTED_ISSUES) return
    const subject = `${key} ${truncatePrintable(name)}`.trim()
    const { path } = this.listed.get(`${key} ${name}`) ?? {}
    this.issues.push(
      this.request.text !== undefined && (path || name === '')
        ? createConfigIssue(this.file, [key, ...(path ?? []), ...inner], `${subject}: ${problem}`)
        : { path: subject, message: problem },
    )
  }

  requireValid(): void {
    if (this.issues.length > 0) throw new ConfigError(this.issues)
  }

  private async readObject(section: Section, name: string, written: unknown, context: PlanContext) {
    const stored = context.before(section).get(name)
    const plain = JSON.stringify(replaceSecrets(section, written, () => ''))
    if (plain.match(SECRET_REFERENCE_PATTERN))
      refuse('only a secret can be a reference. Write the value itself')
    const value = replaceSecrets(section, written, (key, text) => {
      if (typeof text !== 'string' || !text.startsWith('${')) return text
      if (!isSecretReference(text)) refuse(`write a reference as \${env:NAME} or \${file:PATH}`)
      if (this.secrets.has(text)) return this.secrets.get(text)
      this.listed.get(`${section.key} ${name}`)!.hasSecrets = false
      this.keptReferences.add(text)
      return toFields(stored)[key] ?? refuse(`${text} is not set, and no such secret is stored`)
    })
    if (isDeepStrictEqual(value, stored)) return stored
    // A schema does not see this key.
    if (name === '__proto__' || Object.hasOwn(toFields(value), '__proto__'))
      refuse('__proto__ is no valid name')
    const { error } = section.schema.safeParse(isList(section) ? [value] : { [name]: value })
    for (const issue of error?.issues ?? []) {
      const unknown = issue.code === 'unrecognized_keys' ? issue.keys.slice(0, 1) : []
      this.report(section, name, describeIssue(issue, section), [...issue.path, ...unknown].slice(1))
    }
    return error ? undefined : (section.normalize?.(value, name, context) ?? value)
  }
}

function describeIssue(issue: z.core.$ZodIssue, { schema }: Section): string {
  if (issue.code === 'invalid_key') return issue.issues[0]!.message
  if (issue.code !== 'unrecognized_keys') return issue.message
  if (issue.path.length > 0) return `unknown key \`${truncatePrintable(issue.keys[0]!)}\` (${issue.message})`
  // The limits of single tables are too many to list.
  const names = Object.keys((schema as z.ZodObject).shape).filter((name) => !name.includes(':'))
  return `unknown name (valid names: ${names.join(', ')})`
}

function toDocument({ do: action, what = '', name = '', value = null }: ApplyRequest): object {
  const entries = action === 'delete' ? [] : [[name, value] as const]
  return {
    [what]: SECTIONS.some((section) => section.key === what && isList(section))
      ? entries.map(() => ({ ...toFields(value), name }))
      : Object.fromEntries(entries),
  }
}
