import { isDeepStrictEqual } from 'node:util'
import { z } from 'zod'
import { ConfigError, type ConfigIssue, formatIssue } from '../../base/config/config-error.ts'
import {
  createConfigIssue,
  describeUnknownKey,
  type ParsedYamlFile,
  parseYamlFile,
  strictMappingSchema,
  toConfigIssues,
} from '../../base/config/yaml-validation.ts'
import { truncatePrintable } from '../../base/text/format/table.ts'
import { isJsonObject } from '../../base/text/parse/json.ts'
import { describeUnresolvedSecret } from '../../base/text/parse/unresolved-secrets.ts'
import {
  type ApplyRequest,
  isSecretReference,
  SECRET_REFERENCE_PATTERN,
  type SecretSource,
} from '../../settings/framework/configuration.ts'
import { getErrorField } from '../../settings/framework/field-errors.ts'
import { documentSchema, isList, replaceSecrets, toFields, versionSchema } from './document.ts'
import { describeRefusal, type PlanContext, refuse, type Section } from './framework/section.ts'
import { SECTIONS } from './sections.ts'

const MAX_REPORTED_ISSUES = 100
/** The YAML library needs over 1 KB for each key, and the worker that plans has 512 MiB. */
const MAX_KEYS = 400_000
const SOPS_ADVICE = 'the file is encrypted with SOPS. Decrypt it first: sops -d <file> | netq apply -'

/** Reads the objects of a request, and collects their mistakes with the line of each. */
export class ConfigurationReader {
  /** The references that the caller did not resolve, and for which the stored secret is kept. */
  readonly keptReferences = new Set<string>()
  readonly warnings: string[] = []
  private readonly file: ParsedYamlFile
  private readonly request: ApplyRequest
  private readonly secrets: ReadonlyMap<string, string>
  private readonly issues: ConfigIssue[] = []
  /** By section and name. */
  private readonly listed = new Map<string, { readonly path: PropertyKey[]; hasSecrets: boolean }>()
  /** The objects that got the value of each reference. */
  private readonly receivers = new Map<string, Set<string>>()
  /** The section, name and key of each field that got the value of a reference. */
  private readonly resolvedFields = new Set<string>()

  private constructor(file: ParsedYamlFile, request: ApplyRequest) {
    this.file = file
    this.request = request
    this.secrets = new Map(request.secrets)
  }

  /** Throws ConfigError unless the request has a document with known sections. */
  static async open(request: ApplyRequest): Promise<ConfigurationReader> {
    const { file: path = 'the request', text = JSON.stringify(toDocument(request)) } = request
    if (hasTooManyKeys(text))
      throw new ConfigError([{ path, message: `it has over ${MAX_KEYS} keys; apply one section at a time` }])
    const file = await parseYamlFile(path, text, documentSchema)
    if ('sops' in file.value) throw new ConfigError([createConfigIssue(file, ['sops'], SOPS_ADVICE)])
    // As in a Compose file, these keys only hold anchors.
    for (const key of Object.keys(file.value)) if (key.startsWith('x-')) delete file.value[key]
    const known = Object.fromEntries(SECTIONS.map(({ key }) => [key, z.unknown().optional()]))
    const { error } = strictMappingSchema(z, { version: versionSchema, ...known }, '').safeParse(file.value)
    if (error) throw new ConfigError(error.issues.flatMap((issue) => toConfigIssues(issue, file)))
    if (!SECTIONS.some(({ key }) => key in file.value))
      throw new ConfigError([{ path, message: 'it has no section. For an example, run: netq export' }])
    return new ConfigurationReader(file, request)
  }

  /** Lists all that the caller has read, even if no object got it. */
  listSources(): SecretSource[] {
    const paths = new Map(this.request.paths)
    return [...this.secrets.keys()].filter(isSecretReference).map((reference) => {
      const [, source, name = ''] = [...reference.matchAll(SECRET_REFERENCE_PATTERN)][0]!
      return {
        kind: source === 'file' ? 'file' : 'variable',
        name: paths.get(reference) ?? name,
        objects: [...(this.receivers.get(reference) ?? [])],
      }
    })
  }

  isResolved(section: Section, name: string, key: string): boolean {
    return this.resolvedFields.has(`${section.key} ${name} ${key}`)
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
        this.report(section, name, describeRefusal(error), getErrorField(error))
      }
    }
    return objects
  }

  /**
   * @param field where a form shows the problem
   * @param inner the keys that lead from the object to the line of the mistake
   */
  report(
    { key }: Section,
    name: string,
    problem: string,
    field: string | undefined = /^`([\w-]+)`/.exec(problem)?.[1],
    inner: readonly PropertyKey[] = [],
  ): void {
    if (this.issues.length >= MAX_REPORTED_ISSUES) return
    const subject = `${key} ${truncatePrintable(name)}`.trim()
    const { path } = this.listed.get(`${key} ${name}`) ?? {}
    const isEdited = this.request.what === key && this.request.name === name
    this.issues.push(
      this.request.text !== undefined && (path || name === '')
        ? createConfigIssue(this.file, [key, ...(path ?? []), ...inner], `${subject}: ${problem}`)
        : { path: subject, message: problem, ...(isEdited && field !== undefined && { field }) },
    )
  }

  requireValid(): void {
    if (this.issues.length > 0) throw new ConfigError(this.issues)
  }

  /** Returns the keys that lead to a listed object in the file. */
  private locate({ key }: Section, name: string): PropertyKey[] {
    return [key, ...this.listed.get(`${key} ${name}`)!.path]
  }

  private reportIssue(section: Section, name: string, issue: z.core.$ZodIssue): void {
    const inner = issue.path.slice(1)
    const key = issue.code === 'unrecognized_keys' ? issue.keys[0] : undefined
    const describeKey = (path: PropertyKey[]) => describeUnknownKey({ ...issue, path }, key!, this.file)
    if (key !== undefined && issue.path.length > 0)
      this.report(section, name, describeKey([...this.locate(section, name), ...inner]), undefined, [
        ...inner,
        key,
      ])
    // Here the name itself is the unknown key, and may be the rest of the secret before it.
    else if (key !== undefined && section.isSecret)
      this.report(section, '', describeKey([section.key]), undefined, [key])
    else this.report(section, name, describeIssue(issue, section), findIssueField(issue), inner)
  }

  private warn(section: Section, name: string, key: string, doubt: string): void {
    if (this.warnings.length >= MAX_REPORTED_ISSUES) return
    const message = `${section.key} ${truncatePrintable(name)}: ${doubt}`
    const issue = createConfigIssue(this.file, [...this.locate(section, name), key], message)
    this.warnings.push(`Warning: ${this.request.text === undefined ? message : formatIssue(issue)}`)
  }

  private checkSecret(section: Section, name: string, key: string, secret: string): string {
    const problem = describeUnresolvedSecret(secret)
    const subject = key ? `\`${key}\`` : 'its value'
    if (problem) this.report(section, name, `${subject} ${problem}`, key || undefined, key ? [key] : [])
    return secret
  }

  private resolve(reference: string, object: string, key: string): string {
    this.receivers.set(reference, (this.receivers.get(reference) ?? new Set<string>()).add(object))
    this.resolvedFields.add(`${object} ${key}`)
    return this.secrets.get(reference)!
  }

  private async readObject(section: Section, name: string, written: unknown, context: PlanContext) {
    const stored = context.before(section).get(name)
    const plain = JSON.stringify(replaceSecrets(section, written, () => ''))
    if (plain.match(SECRET_REFERENCE_PATTERN))
      refuse('only a secret can be a reference. Write the value itself')
    const issueCount = this.issues.length
    const value = replaceSecrets(section, written, (key, text) => {
      if (typeof text !== 'string') return text
      if (!isSecretReference(text)) return this.checkSecret(section, name, key, text)
      if (this.secrets.has(text)) {
        const secret = this.resolve(text, `${section.key} ${name}`, key)
        return text.startsWith('${file:') ? secret : this.checkSecret(section, name, key, secret)
      }
      this.listed.get(`${section.key} ${name}`)!.hasSecrets = false
      this.keptReferences.add(text)
      return toFields(stored)[key] ?? refuse(`${text} is not set, and no such secret is stored`)
    })
    if (this.issues.length > issueCount) return undefined
    if (isDeepStrictEqual(value, stored)) return stored
    // A schema does not see this key.
    if (name === '__proto__' || Object.hasOwn(toFields(value), '__proto__'))
      refuse('__proto__ is no valid name')
    const mistake = section.findMistake?.(value, name)
    if (mistake) refuse(mistake)
    const { error } = section.schema.safeParse(isList(section) ? [value] : { [name]: value })
    for (const issue of error?.issues ?? []) this.reportIssue(section, name, issue)
    if (error) return undefined
    for (const [key, doubt] of section.listDoubts?.(value) ?? []) this.warn(section, name, key, doubt)
    return section.normalize?.(value, name, context) ?? value
  }
}

function hasTooManyKeys(text: string): boolean {
  const keyEnds = text.matchAll(/:\s|":/g)
  return !keyEnds.drop(MAX_KEYS).next().done
}

function findIssueField({ code, path }: z.core.$ZodIssue): string | undefined {
  if (code === 'invalid_key' && path.length === 1) return 'name'
  return path.length > 1 ? path.slice(1).map(String).join('.') : undefined
}

function describeIssue(issue: z.core.$ZodIssue, { schema }: Section): string {
  if (issue.code === 'invalid_key') return issue.issues[0]!.message
  if (issue.code !== 'unrecognized_keys') return issue.message
  if (issue.keys.includes('audit-days'))
    return 'a file cannot hold this limit. As an administrator, run: netq set limit audit-days <days>'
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
