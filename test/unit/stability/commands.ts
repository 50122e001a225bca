import { buildCommands } from '../../../src/cli/commands/index.ts'
import { getCommandGrammar } from '../../../src/cli/core/command.ts'
import { demoCommand } from '../../../src/cli/core/demo.ts'
import { parseGlobalOptions } from '../../../src/cli/parse/parse.ts'
import { CLUSTER_HEALTH_STATES } from '../../../src/protocol/cluster/health.ts'
import type { GrammarNode } from '../../../src/protocol/grammar/grammar.ts'
import { EXIT_STATUS } from '../../../src/protocol/messages/exit-status.ts'
import { tables } from '../../../src/tables/index.ts'

const FLAGS = [
  '-h',
  '--help',
  '--version',
  '--on ts01',
  '--on=ts01',
  '--watch',
  '--watch 5',
  '--watch=5',
  '--site all',
  '--site=all',
]

/** The keys are the names in contract.txt. */
const EXIT_STATUSES = {
  done: EXIT_STATUS.success,
  no: EXIT_STATUS.negative,
  unjudged: EXIT_STATUS.indeterminate,
  failed: EXIT_STATUS.failed,
}

/** Lists the commands with their options, the flags and the exit statuses. */
export function listCommandFacts(): string[] {
  return [
    ...[...buildCommands(tables), demoCommand].flatMap((command) =>
      describeCommand(getCommandGrammar(command).root),
    ),
    ...FLAGS.filter((flag) => parseGlobalOptions(flag.split(' ')).rest.length === 0).map(
      (flag) => `flag ${flag}`,
    ),
    ...Object.entries(EXIT_STATUSES).map(([meaning, status]) => `exit ${meaning}: ${status}`),
    ...CLUSTER_HEALTH_STATES.map((state, index) => `state config ts check: ${index} ${state}`),
  ]
}

/** One fact for each shortest form of a command, and one for each option. */
function describeCommand(root: GrammarNode): string[] {
  const nodes = root.kind === 'sequence' ? root.nodes : [root]
  const keywords = nodes.flatMap((node) => (node.kind === 'word' ? [node.word] : [])).join(' ')
  return [
    ...expandRequired(root).map((form) => `command ${form}`),
    ...expandOptions(root).map((option) => `option ${keywords}: ${option}`),
  ]
}

/** Lists every way to type a node without its optional parts. */
export function expandRequired(node: GrammarNode): string[] {
  switch (node.kind) {
    case 'word':
      return [node.word]
    case 'value':
      return [`<${node.name}>${node.variadic ? '...' : ''}`]
    case 'choice':
      return node.nodes.flatMap(expandRequired)
    case 'optional':
      return ['']
    case 'sequence':
      return node.nodes
        .map(expandRequired)
        .reduce(
          (starts, ends) => starts.flatMap((start) => ends.map((end) => `${start} ${end}`.trim())),
          [''],
        )
  }
}

function expandOptions(node: GrammarNode): string[] {
  if (node.kind === 'word' || node.kind === 'value') return []
  const options = node.kind === 'optional' ? node.nodes.flatMap(expandRequired) : []
  return [...options, ...node.nodes.flatMap(expandOptions)]
}
