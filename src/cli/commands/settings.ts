import { readFileSync } from 'node:fs'
import { UserError } from '../../model/messages/exit.ts'
import { checkNames } from '../../model/queries/check-specs.ts'
import { errorMessage } from '../../platform/log.ts'
import { parseDuration, parseTime } from '../../text/parse/time.ts'
import type { AdminCommandSpec } from '../core/command.ts'

const toCanonicalCheck = (word: unknown) => (word === 'mlag' ? 'clag' : word)

/** What the servers keep under a name that an operator gave it. */
export const settingCommands: readonly AdminCommandSpec[] = [
  {
    usage: 'config ts add api-token <name>',
    summary: 'Make a token for the REST API of all servers; it is shown this once',
    values: { name: { description: 'what it is for: 1 to 64 letters, digits, dots, dashes, underscores' } },
    examples: ['netq config ts add api-token dashboard'],
    mutates: true,
    request: (args) => ({ path: '/v1/tokens/add', body: { name: args.name } }),
  },
  {
    usage: 'config ts show api-token',
    summary: 'The tokens for the REST API: when each was made, and by whom',
    request: () => ({ path: '/v1/tokens/show' }),
  },
  {
    usage: 'config ts del api-token <name>',
    summary: 'Delete a token for the REST API: no server takes it any more',
    values: { name: { description: 'one of them', completeFrom: 'tokens' } },
    mutates: true,
    request: (args) => ({ path: '/v1/tokens/delete', body: { name: args.name } }),
  },
  {
    usage: 'config ts add moment <name> [<time>]',
    summary: 'Name this moment, or a past one: the name can stand wherever a time can',
    values: {
      name: { description: 'up to 64 letters, digits, dots, dashes, underscores; the first is a letter' },
    },
    examples: ['netq config ts add moment before-upgrade', 'netq config ts add moment outage 2h'],
    mutates: true,
    request({ name, time }) {
      const at = typeof time === 'string' ? { time: parseTime(time, Date.now()) } : {}
      return { path: '/v1/moments/add', body: { name, ...at } }
    },
  },
  {
    // As the past is kept, only the moment has to be.
    usage: 'check all save <name>',
    summary: 'Name this moment, to hold the network against it later: netq check all against <name>',
    values: {
      name: { description: 'up to 64 letters, digits, dots, dashes, underscores; the first is a letter' },
    },
    examples: ['netq check all save before-upgrade'],
    mutates: true,
    request: ({ name }) => ({ path: '/v1/moments/add', body: { name } }),
  },
  {
    usage: 'config ts show moment',
    summary: 'The moments that have a name, the earliest first',
    request: () => ({ path: '/v1/moments/show' }),
  },
  {
    usage: 'config ts del moment <name>',
    summary: 'Delete the name of a moment; the past stays as it is',
    values: { name: { description: 'one of them', completeFrom: 'moments' } },
    mutates: true,
    request: (args) => ({ path: '/v1/moments/delete', body: { name: args.name } }),
  },
  {
    usage:
      'config ts add suppression <name> check <check> [include <tests>] [hostname <hostname>] [about <text>] [for <span>]',
    summary: 'Have a check not count known failures, for a while or until they change',
    values: {
      name: { description: 'what it is for: 1 to 64 letters, digits, dots, dashes, underscores' },
      check: { description: 'one of the checks', choices: checkNames },
      text: {
        description: "what fails, or why; a pattern or /regex/, also of one column: swp51, 'peerName=swp5*'",
      },
    },
    examples: [
      'netq config ts add suppression maintenance check bgp hostname leaf01 for 2h',
      "netq config ts add suppression spare-links check interfaces about 'swp3*'",
    ],
    mutates: true,
    request: ({ name, check, tests, hostname, text, span }) => ({
      path: '/v1/suppressions/add',
      body: {
        name,
        check: toCanonicalCheck(check),
        tests,
        hostname,
        about: text,
        forMs: parseDuration(String(span)),
      },
    }),
  },
  {
    usage: 'config ts show suppression',
    summary: 'What the checks do not count, until when, and by whom',
    request: () => ({ path: '/v1/suppressions/show' }),
  },
  {
    usage: 'config ts del suppression <name>',
    summary: 'Have these failures count again',
    values: { name: { description: 'one of them', completeFrom: 'suppressions' } },
    mutates: true,
    request: (args) => ({ path: '/v1/suppressions/delete', body: { name: args.name } }),
  },
  {
    usage:
      'config ts add validation <name> type <check> every <span> [include <tests>|exclude <tests>] [hostnames <hostnames>]',
    summary: 'Have the servers make a check again and again, and tell when it fails',
    values: {
      name: { description: 'what it is for: 1 to 64 letters, digits, dots, dashes, underscores' },
      check: { description: 'one of the checks', choices: checkNames },
    },
    examples: [
      'netq config ts add validation peering type bgp every 5m',
      'netq config ts add validation leafs type mtu every 1h include 0 hostnames leaf01,leaf02',
    ],
    mutates: true,
    request: ({ name, check, span, include, exclude, tests, hostnames }) => ({
      path: '/v1/validations/add',
      body: {
        name,
        check: toCanonicalCheck(check),
        every: parseDuration(String(span)),
        args: { include, exclude, tests, hostnames },
      },
    }),
  },
  {
    usage: 'config ts show validation',
    summary: 'The checks that the servers make again and again, how often, and by whom',
    request: () => ({ path: '/v1/validations/show' }),
  },
  {
    usage: 'config ts del validation <name>',
    summary: 'Have the servers not make this check by themselves any more',
    values: { name: { description: 'one of them', completeFrom: 'validations' } },
    mutates: true,
    request: (args) => ({ path: '/v1/validations/delete', body: { name: args.name } }),
  },
  {
    usage: 'config ts add blueprint <file>',
    summary: 'Say how the cables should be, for check topology: a graph in DOT, or JSON',
    values: { file: { description: 'a path; edges are as in "leaf01":"swp51" -- "spine01":"swp1"' } },
    examples: ['netq config ts add blueprint topology.dot'],
    mutates: true,
    readsFile: true,
    request: ({ file }) => ({
      path: '/v1/blueprint/add',
      body: { file, text: readUserFile(String(file)) },
    }),
  },
  {
    usage: 'config ts show blueprint',
    summary: 'The cables as they should be',
    request: () => ({ path: '/v1/blueprint/show' }),
  },
  {
    usage: 'config ts del blueprint',
    summary: 'Forget how the cables should be',
    mutates: true,
    request: () => ({ path: '/v1/blueprint/delete' }),
  },
  {
    usage: 'config ts show checks',
    summary: 'The checks that operators have written, and what is wrong in the files here',
    request: () => ({ path: '/v1/checks/show' }),
  },
]

/** Throws a sentence if it cannot be read. */
function readUserFile(path: string): string {
  try {
    return readFileSync(path, 'utf8')
  } catch (error) {
    throw new UserError(`${path} cannot be read (${errorMessage(error)}). Nothing was changed.`)
  }
}
