import { beginChangeRoute, deleteChangeRoute } from '../../protocol/change-gate/routes.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import { type CliCommand, toAdminCommands } from '../core/command.ts'

const PATTERNS = '[expect <expected>...] [ignore <ignored>...]'
const PATTERN_HELP = {
  expected: "findings that are intended, as <kind>[@<nodes>][:<what>]: 'route@leaf*:10.1.0.0/24' check-os",
  ignored: 'like expect, for rows that change all the time and must not delay the result: route@border01',
}

const splitWords = (words: QueryArguments[string] | undefined) =>
  typeof words === 'string' ? words.trim().split(/\s+/) : undefined

const toCommonFields = (args: QueryArguments) => ({
  name: args['change-name'],
  expect: splitWords(args.expected),
  ignore: splitWords(args.ignored),
})

export const changeGateCommands: readonly CliCommand[] = [
  ...toAdminCommands({
    [`change begin <change-name> [nodes <hostnames>] [silence <span>] ${PATTERNS} [comment <remark>...]`]: {
      summary: 'Take a snapshot before planned work, and optionally silence its nodes until it ends',
      values: { ...PATTERN_HELP, remark: 'shown in the report' },
      examples: ['netq change begin upgrade-4711 nodes spine01 silence 1h'],
      route: beginChangeRoute,
      body: (args) => ({
        ...toCommonFields(args),
        nodes: args.hostnames,
        silence: args.span,
        comment: args.remark,
      }),
    },
  }),
  {
    usage: `change end <change-name> [again] ${PATTERNS} [settle <span>] [timeout <wait-span>] [json|markdown|junit]`,
    summary: 'Wait until the network has settled, and report on the change; exits with 0 only if it passed',
    values: {
      ...PATTERN_HELP,
      span: 'how long the network must be quiet (default: 20s)',
      'wait-span': 'how long to wait for that (default: 5m)',
    },
    examples: ['netq change end upgrade-4711', 'netq change end upgrade-4711 again expect check-os junit'],
    handledBy: 'here',
    async run(args, context) {
      const request = {
        ...toCommonFields(args),
        again: args.again,
        settle: args.span,
        timeout: args['wait-span'],
      }
      return (await import('./change-end.ts')).runChangeEnd(request, args, context)
    },
  },
  ...toAdminCommands({
    'change delete <change-name>': {
      summary: 'Abandon an open change and end its silence, or delete the report of an ended one',
      route: deleteChangeRoute,
      body: (args) => ({ name: args['change-name'] }),
    },
  }),
]
