import type { ZodType } from 'zod'
import type { CommandResult } from '../../base/messages/command-results.ts'
import type { ErrorValue } from '../../base/messages/errors.ts'
import type { AdminRoute, Zod } from '../../base/protocol/route.ts'
import type { FieldForm } from './section-form.ts'

/** The JSON body that stands for a value. */
type ValueBody = Readonly<Record<string, string | boolean>>

/** The names on which other releases depend. By default they derive from the setting's name. */
interface WireNames<V extends string> {
  /** The admin route that changes the setting: `/v1/<name>/set`. Its body is `{ mode: <value> }`. */
  readonly setPath: string
  toRequest(value: V): ValueBody
  /** The admin route that shows it, `/v1/<name>/show`, and the key of its JSON: the name in camel case. */
  readonly showPath: string
  readonly jsonKey: string
  /** The peer call to the master: `/v1/<name>`, with the body of the admin route. */
  readonly peerPath: string
  toPeerRequest(value: V): ValueBody
  /** The Redis function `netq_<name>`, which writes the field `<name>` of the hash `c:cluster`. */
  readonly redisFunction: string
  readonly hash: 'cluster' | 'enrolment'
  readonly field: string
}

interface ScalarSettingDeclaration<V extends string, Name extends string> {
  /** The keyword in `netq set|show <name>`. */
  readonly name: Name
  readonly values: readonly V[]
  /** The value until one is stored, and so after an upgrade. */
  readonly default: NoInfer<V>
  /** The value that a new cluster stores, if it differs from the default. */
  readonly initial?: NoInfer<V>
  /** Replaces a stored value that only a later release knows. If absent, the default does. */
  readonly fallback?: NoInfer<V>
  /** The help of `set` and `show`, or of one command `netq <verb> <noun>` per value. */
  readonly commands:
    | {
        readonly set: string
        readonly show: string
        readonly example: NoInfer<V>
        /** Replaces `show <name>`, if that is a query. */
        readonly showUsage?: string
      }
    | { readonly noun: string; readonly byValue: Record<NoInfer<V>, { verb: string; summary: string }> }
  /** Its label and help in the console, which has the settings whose `restore` is `adopt`. */
  readonly form?: FieldForm
  /** The page that explains the setting, relative to `docs/`. */
  readonly guide: string
  /** Whether a restore may take it from a backup (restore-rules.ts). Access control is never restored. */
  readonly restore: 'adopt' | 'never'
  /** If true, a change wakes the control loop, which applies it to Redis and Sentinel. */
  readonly wakesControlLoop?: true
  /** Replace the messages `bad-setting` and `setting-changed`, and the text of `show`. */
  readonly invalidCode?: ErrorValue['code']
  describeChange?(value: NoInfer<V>): CommandResult[]
  formatValue?(value: NoInfer<V>): string
  /** An earlier spelling of the name. The wire names derive from it. */
  readonly formerName?: string
  readonly wire?: Partial<WireNames<NoInfer<V>>>
}

/** Its handler receives the value that the body stands for. */
type SetRoute<V extends string> = AdminRoute & { schema(zod: Zod): ZodType<V> }

/**
 * A replicated setting that has one of a few values. Its commands, routes, access rule, audit name, peer
 * call, Redis function and reference entry derive from this, once index.ts lists its directory.
 */
export interface ScalarSetting<V extends string = string, Name extends string = string>
  extends Omit<ScalarSettingDeclaration<V, Name>, 'wire'> {
  readonly wire: WireNames<V>
  readonly routes: { readonly set: SetRoute<V>; readonly show: AdminRoute }
}

/** Completes a declaration with the wire names that it leaves out. */
export function defineScalarSetting<const V extends string, const Name extends string>(
  declaration: ScalarSettingDeclaration<V, Name>,
): ScalarSetting<V, Name> {
  const name = declaration.formerName ?? declaration.name
  const toRequest = declaration.wire?.toRequest ?? ((mode: V) => ({ mode }))
  const wire: WireNames<V> = {
    setPath: `/v1/${name}/set`,
    toRequest,
    showPath: `/v1/${name}/show`,
    jsonKey: name.replace(/-(\w)/g, (_, letter: string) => letter.toUpperCase()),
    peerPath: `/v1/${name}`,
    toPeerRequest: toRequest,
    redisFunction: `netq_${name.replaceAll('-', '_')}`,
    hash: 'cluster',
    field: name,
    ...declaration.wire,
  }
  const { values, invalidCode } = declaration
  const decode = (body: unknown) => decodeScalarValue(values, toRequest, body)
  const set: SetRoute<V> = {
    path: wire.setPath,
    role: 'administrator',
    auditName: nameSetCommand(declaration),
    selectAuditName: (body) => nameSetCommand(declaration, decode(body)),
    schema: (z) => z.preprocess(decode, z.literal(values)),
    invalid: invalidCode
      ? ({ code: invalidCode, facts: {} } as ErrorValue)
      : { code: 'bad-setting', facts: { setting: declaration.name, known: values } },
  }
  return { ...declaration, wire, routes: { set, show: { path: wire.showPath, role: 'anyone' } } }
}

/** Returns the value that a request body stands for, or undefined if the body is invalid. */
export function decodeScalarValue<V extends string>(
  values: readonly V[],
  encode: (value: V) => ValueBody,
  body: unknown,
): V | undefined {
  const received = Object(body) as Record<string, unknown>
  return values.find((value) => Object.entries(encode(value)).every(([key, item]) => received[key] === item))
}

/** Returns the command that sets `value`, or without one, a name for all the commands that set a value. */
function nameSetCommand<V extends string>(
  { name, commands, values }: ScalarSettingDeclaration<V, string>,
  value?: V,
): string {
  if ('set' in commands) return `netq set ${name}`
  const verbs = (value === undefined ? values : [value]).map((item) => commands.byValue[item]!.verb)
  return `netq ${verbs.join('|')} ${commands.noun}`
}
