import type { z } from 'zod'
import { hasTypographicSyntax, TYPOGRAPHIC_SYNTAX_PROBLEM } from './typography.ts'
import { strictMappingSchema } from './yaml-validation.ts'

/** An operator-defined command that the agent runs periodically and reports as a service. */
export interface UserCommand {
  readonly service: string
  readonly key: string
  readonly periodSeconds: number
  /** Shell command line. */
  readonly command: string
  /** Run even while the systemd service is inactive. */
  readonly always: boolean
}

/** Service name for commands that belong to no systemd service. */
const NO_SERVICE = 'misc'
const NAME_PATTERN = /^[\w.@-]{1,64}$/
/** The arguments of the shell's `test`. No program's name looks like their beginning. */
const TEST_ARGUMENTS =
  /^(-[a-zA-Z] |[^\s,'"]+ +(-nt|-ot|-ef|[!=]?=) |(\$\(.*\)|`.*`|\$\S+|\d+) +(-eq|-ne|-[lg][te]|[!=]?=) )/

/**
 * Schema of the `user-commands` section. A period is in seconds, as a number or a string. A command is a
 * shell command line or a list of literal arguments.
 */
export function userCommandsSchema(zod: typeof z) {
  const { string, array, union, number, literal } = zod
  const nameSchema = (key: string) => {
    const message = `\`${key}\` must be 1 to 64 letters, digits, dots, dashes or underscores`
    return string(message).regex(NAME_PATTERN, message)
  }
  const period = '`period` must be a whole number of seconds from 10 to 86400'
  const command = '`command` must be a shell command line, or a list with a program and its arguments'
  const commandSchema = strictMappingSchema(
    zod,
    {
      period: union([number(), string()], period)
        .transform(Number)
        .refine((seconds) => Number.isInteger(seconds) && seconds >= 10 && seconds <= 86_400, period),
      key: nameSchema('key'),
      command: union([string().min(1, command), array(string().min(1, command)).min(1, command)], command)
        .refine(
          (written) => !(isArgumentList(written) && TEST_ARGUMENTS.test(String(written))),
          'a comma makes this shell test a list: put all of `command` in single quotes',
        )
        .refine(
          (written) => isArgumentList(written) || !hasTypographicSyntax(String(written)),
          `\`command\` ${TYPOGRAPHIC_SYNTAX_PROBLEM}`,
        ),
      run: literal('always', '`run` must be `always` or omitted').optional(),
    },
    'a command must have the keys period, key and command',
  )
  const commands = '`commands` must be a list of commands'
  const service = strictMappingSchema(
    zod,
    { service: nameSchema('service'), commands: array(commandSchema, commands) },
    'expected a list of services with their commands',
  )
  const list = array(service, '`user-commands` must be a list of services with their commands')
  return list.superRefine((entries, context) => {
    const seen = new Set<string>()
    for (const [i, entry] of entries.entries())
      for (const [j, { key }] of entry.commands.entries()) {
        const id = `${entry.service} ${key}`
        const message = `service ${entry.service} has more than one command with the key ${key}`
        if (seen.has(id)) context.addIssue({ code: 'custom', path: [i, 'commands', j, 'key'], message })
        seen.add(id)
      }
  })
}

/** Flattens a validated `user-commands` section. */
export function toUserCommands(
  services: z.infer<ReturnType<typeof userCommandsSchema>>,
): readonly UserCommand[] {
  return services.flatMap(({ service, commands }) =>
    commands.map(({ key, period, command, run }) => ({
      service,
      key,
      periodSeconds: period,
      command: toCommandLine(command),
      always: run === 'always' || service === NO_SERVICE,
    })),
  )
}

const isArgumentList = (command: string | readonly string[]): boolean =>
  Array.isArray(command) && command.length > 1

/**
 * As in the NetQ manual, a list with a single string is a shell command line, not a literal argument. To
 * YAML, the shell test `[ -e /run/x ]` is such a list too.
 */
function toCommandLine(command: string | readonly string[]): string {
  if (typeof command === 'string') return command
  if (command.length === 1) return TEST_ARGUMENTS.test(command[0]!) ? `[ ${command[0]} ]` : command[0]!
  return command.map((arg) => `'${arg.replaceAll("'", `'\\''`)}'`).join(' ')
}
