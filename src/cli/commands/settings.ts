import { readFileSync } from 'node:fs'
import { UserError } from '../../model/messages/exit.ts'
import { checkNames } from '../../model/queries/check-specs.ts'
import { errorMessage } from '../../platform/log.ts'
import { parseDuration, parseTime } from '../../text/parse/time.ts'
import type { AdminCommandSpec } from '../core/command.ts'

/** Check names that the CLI accepts, and the names under which the servers know them. */
const WIRE_CHECK_NAMES = new Map([
  ['mlag', 'clag'],
  ['custom', 'own'],
])
const toWireCheckName = (word: unknown) => WIRE_CHECK_NAMES.get(String(word)) ?? word
const checkValue = {
  description: 'check name',
  choices: checkNames.map((name) => (name === 'own' ? 'custom' : name)),
}

/**
 * Commands for the replicated settings: API tokens, snapshots, suppressions, validations and the blueprint.
 */
export const settingCommands: readonly AdminCommandSpec[] = [
  {
    usage: 'config ts add api-token <name>',
    summary: 'Create a REST API token, valid on all servers. The token is shown only once',
    values: {
      name: { description: 'a descriptive name: 1 to 64 letters, digits, dots, dashes or underscores' },
    },
    examples: ['netq config ts add api-token dashboard'],
    mutates: true,
    request: (args) => ({ path: '/v1/tokens/add', body: { name: args.name } }),
  },
  {
    usage: 'config ts show api-token',
    summary: 'List the REST API tokens, with their creation time and creator',
    request: () => ({ path: '/v1/tokens/show' }),
  },
  {
    usage: 'config ts del api-token <name>',
    summary: 'Revoke a REST API token on all servers',
    values: { name: { description: 'token name', completeFrom: 'tokens' } },
    mutates: true,
    request: (args) => ({ path: '/v1/tokens/delete', body: { name: args.name } }),
  },
  {
    usage: 'config ts add snapshot <name> [<time>]',
    aliases: { moment: 'snapshot' },
    summary: 'Save the current or an earlier time as a snapshot. Its name is accepted wherever a time is',
    values: {
      name: { description: 'up to 64 letters, digits, dots, dashes or underscores, starting with a letter' },
    },
    examples: ['netq config ts add snapshot before-upgrade', 'netq config ts add snapshot outage 2h'],
    mutates: true,
    request({ name, time }) {
      const at = typeof time === 'string' ? { time: parseTime(time, Date.now()) } : {}
      return { path: '/v1/moments/add', body: { name, ...at } }
    },
  },
  {
    // History already holds the state, so a snapshot only records the time.
    usage: 'check all save <name>',
    summary: 'Save a snapshot as a baseline for later comparison: netq check all against <name>',
    values: {
      name: { description: 'up to 64 letters, digits, dots, dashes or underscores, starting with a letter' },
    },
    examples: ['netq check all save before-upgrade'],
    mutates: true,
    request: ({ name }) => ({ path: '/v1/moments/add', body: { name } }),
  },
  {
    usage: 'config ts show snapshot',
    aliases: { moment: 'snapshot' },
    summary: 'List the snapshots, oldest first',
    request: () => ({ path: '/v1/moments/show' }),
  },
  {
    usage: 'config ts del snapshot <name>',
    aliases: { moment: 'snapshot' },
    summary: 'Delete a snapshot. History is not affected',
    values: { name: { description: 'snapshot name', completeFrom: 'moments' } },
    mutates: true,
    request: (args) => ({ path: '/v1/moments/delete', body: { name: args.name } }),
  },
  {
    usage:
      'config ts add suppression <name> check <check> [include <tests>] [hostname <hostname>] [about <text>] [for <span>]',
    summary: 'Suppress known failures of a check, for a set time or until they change',
    values: {
      name: { description: 'a descriptive name: 1 to 64 letters, digits, dots, dashes or underscores' },
      check: checkValue,
      text: {
        description:
          "pattern or /regex/ for the failing object or reason, optionally for one column: swp51, 'peerName=swp5*'",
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
        check: toWireCheckName(check),
        tests,
        hostname,
        about: text,
        forMs: parseDuration(String(span)),
      },
    }),
  },
  {
    usage: 'config ts show suppression',
    summary: 'List the suppressions, with their expiry and creator',
    request: () => ({ path: '/v1/suppressions/show' }),
  },
  {
    usage: 'config ts del suppression <name>',
    summary: 'Delete a suppression, so that its failures are reported again',
    values: { name: { description: 'suppression name', completeFrom: 'suppressions' } },
    mutates: true,
    request: (args) => ({ path: '/v1/suppressions/delete', body: { name: args.name } }),
  },
  {
    usage:
      'config ts add validation <name> type <check> every <span> [include <tests>|exclude <tests>] [hostnames <hostnames>]',
    summary: 'Schedule a check, with a notification when it fails',
    values: {
      name: { description: 'a descriptive name: 1 to 64 letters, digits, dots, dashes or underscores' },
      check: checkValue,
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
        check: toWireCheckName(check),
        every: parseDuration(String(span)),
        args: { include, exclude, tests, hostnames },
      },
    }),
  },
  {
    usage: 'config ts show validation',
    summary: 'List the scheduled validations, with their interval and creator',
    request: () => ({ path: '/v1/validations/show' }),
  },
  {
    usage: 'config ts del validation <name>',
    summary: 'Delete a scheduled validation',
    values: { name: { description: 'validation name', completeFrom: 'validations' } },
    mutates: true,
    request: (args) => ({ path: '/v1/validations/delete', body: { name: args.name } }),
  },
  {
    usage: 'config ts add blueprint <file>',
    summary: 'Set the expected cabling for check topology, from a DOT or JSON file',
    values: {
      file: {
        description: 'path of the topology file; DOT edges look like "leaf01":"swp51" -- "spine01":"swp1"',
      },
    },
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
    summary: 'Show the expected cabling',
    request: () => ({ path: '/v1/blueprint/show' }),
  },
  {
    usage: 'config ts del blueprint',
    summary: 'Delete the expected cabling',
    mutates: true,
    request: () => ({ path: '/v1/blueprint/delete' }),
  },
  {
    usage: 'config ts show checks',
    summary: 'List the custom checks, and any errors in their files on this server',
    request: () => ({ path: '/v1/checks/show' }),
  },
]

function readUserFile(path: string): string {
  try {
    return readFileSync(path, 'utf8')
  } catch (error) {
    throw new UserError(`cannot read ${path} (${errorMessage(error)}). Nothing was changed.`)
  }
}
