import type { ZodType } from 'zod'
import type { AdminRoute, Zod } from '../../protocol/core/route.ts'
import type { CommandResult } from '../../protocol/messages/command-results.ts'
import type { ErrorValue } from '../../protocol/messages/errors.ts'
import type { FieldForm } from './section-form.ts'

interface ScalarSettingDeclaration<V extends string, Name extends string> {
  /** The keyword in `netq set|show <name>`, and the field of the hash `c:cluster`. */
  readonly name: Name
  readonly values: readonly V[]
  /** The value until an operator sets one. */
  readonly default: NoInfer<V>
  /** Replaces a stored value that only a later release knows. If absent, the default does. */
  readonly fallback?: NoInfer<V>
  /** The help of `set` and `show`. */
  readonly commands: {
    readonly set: string
    readonly show: string
    readonly example: NoInfer<V>
    /** Replaces `show <name>`, if that is a query. */
    readonly showUsage?: string
  }
  /** Its label and help in the console, which has the settings whose `restore` is `adopt`. */
  readonly form?: FieldForm
  /** The page that explains the setting, relative to `docs/`. */
  readonly guide: string
  /**
   * Whether a restore may take it from a backup (settings/restore-rules.ts). Access control is never
   * restored.
   */
  readonly restore: 'adopt' | 'never'
  /** Replace the messages `bad-setting` and `setting-changed`, and the text of `show`. */
  readonly invalidCode?: ErrorValue['code']
  describeChange?(value: NoInfer<V>): CommandResult[]
  formatValue?(value: NoInfer<V>): string
}

/** Its body is `{ mode: <value> }`, and its handler receives the value. */
type SetRoute<V extends string> = AdminRoute & { schema(zod: Zod): ZodType<V> }

/**
 * A replicated setting that has one of a few values. Its commands, routes, access rule, audit name and
 * reference entry derive from this, once index.ts lists its directory.
 */
export interface ScalarSetting<V extends string = string, Name extends string = string>
  extends ScalarSettingDeclaration<V, Name> {
  readonly routes: { readonly set: SetRoute<V>; readonly show: AdminRoute }
}

/** Adds what derives from a declaration. */
export function defineScalarSetting<const V extends string, const Name extends string>(
  declaration: ScalarSettingDeclaration<V, Name>,
): ScalarSetting<V, Name> {
  const { name, values, invalidCode } = declaration
  const decode = (body: unknown) => values.find((value) => value === Object(body).mode)
  const set: SetRoute<V> = {
    path: `/v1/${name}/set`,
    role: 'administrator',
    auditName: `netq set ${name}`,
    schema: (z) => z.preprocess(decode, z.literal(values)),
    invalid: invalidCode
      ? ({ code: invalidCode, facts: {} } as ErrorValue)
      : { code: 'bad-setting', facts: { setting: name, known: values } },
  }
  const show: AdminRoute = { path: `/v1/${name}/show`, role: 'reader' }
  return { ...declaration, routes: { set, show } }
}
