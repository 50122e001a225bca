/** The requests and results of `netq export` and `netq apply`. The CLI loads this file, so it has no zod. */

import { pluralize } from '../../base/text/format/plurals-and-periods.ts'
import { toPrintable, truncatePrintable } from '../../base/text/format/table.ts'
import type { HeldDevice } from '../../protocol/values/held-device.ts'

export const MAX_CONFIGURATION_BYTES = 8_000_000

/** The size limit of a blueprint, of the intent, or of one server's custom checks. */
export const MAX_CHECK_INPUT_CHARS = 1_000_000

/** Long enough to plan the largest file. */
export const CONFIGURATION_TIMEOUT_MS = 45_000

/** Stands for a secret in an environment variable or a file of the caller. */
export const SECRET_REFERENCE_PATTERN = /\$\{(env|file):([^}\n]{1,1000})\}/g

export const isSecretReference = (value: unknown): value is string =>
  typeof value === 'string' && value.match(SECRET_REFERENCE_PATTERN)?.[0] === value

/** Either a file, or one object of the section `what`. */
export interface ApplyRequest {
  readonly file?: string | undefined
  readonly text?: string | undefined
  /** The references that the caller has resolved. The audit log hides every item of a list of pairs. */
  readonly secrets?: readonly (readonly [reference: string, secret: string])[] | undefined
  /** Where the file references led, after symbolic links. */
  readonly paths?: readonly (readonly [reference: string, path: string])[] | undefined
  readonly prune?: boolean | undefined
  /** `add` refuses a name that exists. */
  readonly do?: 'add' | 'set' | 'delete' | undefined
  readonly what?: string | undefined
  readonly name?: string | undefined
  readonly value?: unknown
  readonly dryRun?: boolean | undefined
}

export interface ObjectChange {
  readonly action: 'add' | 'change' | 'delete'
  readonly section: string
  readonly name: string
  /** A setting has one, without a key. Secrets are hidden, and lists and mappings are JSON. */
  readonly fields: readonly {
    readonly key: string
    readonly before: string | null
    readonly after: string | null
  }[]
}

/** A file or a variable that the caller has read for a reference. */
export interface SecretSource {
  readonly kind: 'file' | 'variable'
  /** The absolute path of a file, or the name of a variable. */
  readonly name: string
  /** The objects that get it, each as its section and name. */
  readonly objects: readonly string[]
}

export interface ApplyResult {
  readonly dryRun: boolean
  readonly changes: readonly ObjectChange[]
  readonly sources: readonly SecretSource[]
  /** The devices that are held for an administrator. A warning describes each. */
  readonly held: readonly HeldDevice[]
  readonly warnings: readonly string[]
}

const SIGNS = { add: '+', change: '~', delete: '-' } as const
const MAX_VALUE_CHARS = 500

const formatValue = (value: string | null): string => truncatePrintable(value ?? '(none)', MAX_VALUE_CHARS)

function formatChange({ action, section, name, fields }: ObjectChange): string {
  const lines = fields.map(({ key, before, after }) => {
    const values = action === 'add' ? [after] : [before, after]
    return `${key && `\n    ${key}`}: ${values.map(formatValue).join(' -> ')}`
  })
  return `${SIGNS[action]} ${section} ${formatValue(name)}${lines.join('')}`
}

/** A path is never cut, because its end says what the file is. */
const formatSource = ({ kind, name, objects }: SecretSource): string =>
  toPrintable(`Read the ${kind} ${name}${objects.length > 0 ? ` for ${objects.join(', ')}` : ''}.`)

export function formatApplyResult({ dryRun, changes, sources, warnings }: ApplyResult): string {
  const count = pluralize(changes.length, 'change')
  const outcome = dryRun ? `Dry run: ${count}. Nothing was changed.` : `Applied ${count}.`
  const lines = [
    ...changes.map(formatChange),
    ...sources.map(formatSource),
    ...warnings,
    changes.length > 0 ? outcome : 'Nothing to change.',
  ]
  return `${lines.join('\n')}\n`
}

/** Formats the result of `netq del channel` or `netq del profile` like that of the other `del` commands. */
export function formatDeleteResult(result: ApplyResult): string {
  const { dryRun, changes, warnings } = result
  const [change] = changes
  if (dryRun || changes.length !== 1 || change?.action !== 'delete') return formatApplyResult(result)
  const outcome = `Deleted ${change.section.replace(/s$/, '')} ${formatValue(change.name)}.`
  return `${[outcome, ...warnings].join('\n')}\n`
}

/** Marks text of several lines. */
export const PEM_MEDIA_TYPE = 'application/x-pem-file'

/** The keywords of the file's JSON Schema from which the console builds its forms. */
export interface FormSchema {
  readonly type?: string
  readonly title?: string
  readonly description?: string
  readonly properties?: Readonly<Record<string, FormSchema>>
  readonly additionalProperties?: FormSchema | false
  readonly required?: readonly string[]
  readonly items?: FormSchema
  readonly oneOf?: readonly FormSchema[]
  readonly anyOf?: readonly FormSchema[]
  readonly const?: string
  readonly enum?: readonly string[]
  readonly examples?: readonly string[]
  readonly default?: unknown
  readonly contentMediaType?: string
  readonly writeOnly?: true
}
