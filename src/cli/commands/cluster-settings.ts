import { readFileSync } from 'node:fs'
import { decodeUserText } from '../../config/text-decoding.ts'
import { UserError } from '../../contracts/messages/exit-status.ts'
import type { UploadFileRequest } from '../../contracts/protocol/local-api.ts'
import { checkNames, toWireCheckName } from '../../contracts/queries/check-specs.ts'
import { STANDARD_INPUT } from '../../grammar/placeholder-types.ts'
import { errorMessage } from '../../platform/log.ts'
import { TOKEN_SCOPES } from '../../settings/api-tokens/scopes.ts'
import { MAX_BLUEPRINT_UPLOAD_BYTES } from '../../settings/blueprint/schema.ts'
import type { ScalarSetting } from '../../settings/framework/scalar-setting.ts'
import { MAX_INTENT_UPLOAD_BYTES } from '../../settings/intent/schema.ts'
import {
  SAVED_TRACE_USAGE,
  TRACE_ARGUMENT_NAMES,
  TRACE_CHECK,
} from '../../settings/validations/saved-trace.ts'
import { parseDuration, parseTime } from '../../text/parse/time.ts'
import type { AdminCommandSpecs } from '../core/command.ts'
import { readCaFile } from '../core/pem-files.ts'

const CHECK_CHOICES = checkNames.map((name) => (name === 'own' ? 'custom' : name))
const CHECK_HELP = { description: 'check name', choices: CHECK_CHOICES }
const NAME_HELP = 'a descriptive name: 1 to 64 letters, digits, dots, dashes or underscores'
const SNAPSHOT_HELP = 'up to 64 letters, digits, dots, dashes or underscores, starting with a letter'

const SYSLOG_PROTOCOLS = ['udp', 'tcp', 'tls'] as const
const SYSLOG_PORTS = { udp: 514, tcp: 514, tls: 6514 }

/** Commands for the replicated settings: API tokens, snapshots, suppressions, validations, check inputs. */
export const settingCommands: AdminCommandSpecs = {
  'config ts add api-token <name> [scope <scopes>] [expires <span>]': {
    summary: 'Create a REST API token, valid on all servers. The token is shown only once',
    values: {
      name: NAME_HELP,
      scopes: {
        description:
          'comma-separated kinds of request that it may make (default: all but audit, acknowledge, accept, silence, change and configure)',
        choices: TOKEN_SCOPES,
        isList: true,
      },
    },
    examples: [
      'netq config ts add api-token dashboard',
      'netq config ts add api-token pipeline scope check,trace expires 90d',
    ],
    path: '/v1/tokens/add',
    body: ({ name, scopes, span }) => ({ name, scopes, forMs: span && parseDuration(String(span)) }),
  },
  'config ts show api-token': {
    summary: 'List the REST API tokens, with their creator, scope, expiry and last use',
    path: '/v1/tokens/show',
  },
  'config ts del api-token <name>': {
    summary: 'Revoke a REST API token on all servers',
    values: { name: { description: 'token name', completeFrom: 'tokens' } },
    path: '/v1/tokens/delete',
    body: ({ name }) => ({ name }),
  },
  'config ts add snapshot <name> [<time>]': {
    aliases: { moment: 'snapshot' },
    summary: 'Save a named snapshot of the current or an earlier time, for use in any time argument',
    values: { name: SNAPSHOT_HELP },
    examples: ['netq config ts add snapshot before-upgrade', 'netq config ts add snapshot outage 2h'],
    path: '/v1/moments/add',
    body: ({ name, time }) => ({ name, time: time && parseTime(String(time), Date.now()) }),
  },
  // History already holds the state, so a snapshot only records the time.
  'check all save <name>': {
    summary: 'Save a snapshot as a baseline for later comparison: netq check all against <name>',
    values: { name: SNAPSHOT_HELP },
    examples: ['netq check all save before-upgrade'],
    path: '/v1/moments/add',
    body: ({ name }) => ({ name }),
  },
  'config ts show snapshot': {
    aliases: { moment: 'snapshot' },
    summary: 'List the snapshots, oldest first',
    path: '/v1/moments/show',
  },
  'config ts del snapshot <name>': {
    aliases: { moment: 'snapshot' },
    summary: 'Delete a snapshot. History is not affected',
    values: { name: { description: 'snapshot name', completeFrom: 'moments' } },
    path: '/v1/moments/delete',
    body: ({ name }) => ({ name }),
  },
  'config ts add suppression <name> check <check> [include <tests>] [hostname <hostname>] [about <text>] [for <span>]':
    {
      summary: 'Suppress known check failures for a set duration or until they change',
      values: {
        name: NAME_HELP,
        check: CHECK_HELP,
        text: "glob or /regex/ for a failure's interface, peer or reason, or column=pattern: swp51, 'peerName=swp5*'",
      },
      examples: [
        'netq config ts add suppression maintenance check bgp hostname leaf01 for 2h',
        "netq config ts add suppression spare-links check interfaces about 'swp3*'",
      ],
      path: '/v1/suppressions/add',
      body({ name, check, tests, hostname, text, span }) {
        const forMs = parseDuration(String(span))
        return { name, check: toWireCheckName(check), tests, hostname, about: text, forMs }
      },
    },
  'config ts show suppression': {
    summary: 'List the suppressions, with their expiry and creator',
    path: '/v1/suppressions/show',
  },
  'config ts del suppression <name>': {
    summary: 'Delete a suppression, so that its failures are reported again',
    values: { name: { description: 'suppression name', completeFrom: 'suppressions' } },
    path: '/v1/suppressions/delete',
    body: ({ name }) => ({ name }),
  },
  'config ts add validation <name> type <check> every <span> [include <tests>|exclude <tests>] [hostnames <hostnames>]':
    {
      summary: 'Run a check on a schedule and send a notification when it fails',
      values: { name: NAME_HELP, check: CHECK_HELP },
      examples: [
        'netq config ts add validation peering type bgp every 5m',
        'netq config ts add validation leafs type mtu every 1h include 0 hostnames leaf01,leaf02',
      ],
      path: '/v1/validations/add',
      body({ name, check, span, include, exclude, tests, hostnames }) {
        const args = { include, exclude, tests, hostnames }
        return { name, check: toWireCheckName(check), every: parseDuration(String(span)), args }
      },
    },
  'config ts show validation': {
    summary: 'List the scheduled validations, with their interval and creator',
    path: '/v1/validations/show',
  },
  'config ts del validation <name>': {
    summary: 'Delete a scheduled validation',
    values: { name: { description: 'validation name', completeFrom: 'validations' } },
    path: '/v1/validations/delete',
    body: ({ name }) => ({ name }),
  },
  // NetQ alerts only with `alert-on-failure`. Here every validation that an operator adds does.
  [`add trace name <name> ${SAVED_TRACE_USAGE} interval <span> [alert-on-failure]`]: {
    summary: 'Run a trace on a schedule, as a validation, and send a notification when packets are dropped',
    values: { name: NAME_HELP },
    examples: ['netq add trace name web 172.16.10.103 from server01 bidir interval 5m'],
    path: '/v1/validations/add',
    body(typed) {
      const args = Object.fromEntries(TRACE_ARGUMENT_NAMES.map((name) => [name, typed[name]]))
      return { name: typed.name, check: TRACE_CHECK, every: parseDuration(String(typed.span)), args }
    },
  },
  'del trace <name>': {
    summary: 'Delete a scheduled trace',
    values: { name: { description: 'trace name', completeFrom: 'validations' } },
    path: '/v1/validations/delete',
    body: ({ name }) => ({ name }),
  },
  'config ts add blueprint <file>': {
    summary: 'Set the expected cabling for check topology, from a DOT or JSON file',
    values: { file: 'path of the topology file; DOT edges look like "leaf01":"swp51" -- "spine01":"swp1"' },
    examples: ['netq config ts add blueprint topology.dot'],
    readsFile: true,
    path: '/v1/blueprint/add',
    body: ({ file }) =>
      readUpload(String(file), MAX_BLUEPRINT_UPLOAD_BYTES, 'Remove everything but the links from the file.'),
  },
  'config ts show blueprint': { summary: 'Show the expected cabling', path: '/v1/blueprint/show' },
  'config ts del blueprint': { summary: 'Delete the expected cabling', path: '/v1/blueprint/delete' },
  'config ts add intent <file>': {
    summary: 'Declare what must reach what, what never may, and which addresses are anycast',
    values: { file: 'path of a YAML file with named rules; it replaces all earlier rules' },
    examples: ['netq config ts add intent intent.yml'],
    readsFile: true,
    path: '/v1/intent/add',
    body: ({ file }) =>
      readUpload(String(file), MAX_INTENT_UPLOAD_BYTES, 'Replace long lists with labels or prefixes.'),
  },
  'config ts show intent': { summary: 'Show the declared intent, as a file', path: '/v1/intent/show' },
  'config ts del intent': { summary: 'Delete the declared intent', path: '/v1/intent/delete' },
  'config ts show checks': {
    summary: 'List the custom checks, and any errors in their files on this server',
    path: '/v1/checks/show',
  },
}

/** Leaves room for the request's flags. */
const REQUEST_FLAGS_BYTES = 100

export function readUpload(file: string, maxBytes: number, advice: string): UploadFileRequest {
  const upload = { file: file === STANDARD_INPUT ? 'standard input' : file, text: readUserFile(file) }
  if (Buffer.byteLength(JSON.stringify(upload)) + REQUEST_FLAGS_BYTES <= maxBytes) return upload
  throw new UserError(
    `${upload.file} exceeds the upload limit of ${maxBytes / 1e6} MB. Nothing was changed. ${advice}`,
  )
}

export function readUserFile(path: string): string {
  try {
    return decodeUserText(readFileSync(path === STANDARD_INPUT ? 0 : path))
  } catch (error) {
    throw new UserError(`cannot read ${path} (${errorMessage(error)}). Nothing was changed.`)
  }
}

/** Builds the commands that change and show a scalar setting. */
export function toScalarSettingCommands({
  name,
  formerName,
  values,
  commands,
  wire,
}: ScalarSetting): AdminCommandSpecs {
  if ('byValue' in commands)
    return Object.fromEntries(
      Object.entries(commands.byValue).map(([value, { verb, summary }]) => [
        `config ts ${verb} ${commands.noun}`,
        { summary, path: wire.setPath, body: () => wire.toRequest(value) },
      ]),
    )
  const aliases = formerName === undefined ? {} : { aliases: { [formerName]: name } }
  return {
    [`config ts set ${name} (${values.join('|')})`]: {
      ...aliases,
      summary: commands.set,
      examples: [`netq config ts set ${name} ${commands.example}`],
      path: wire.setPath,
      body: (args) => wire.toRequest(values.find((value) => args[value])!),
    },
    [`config ts show ${name}`]: { ...aliases, summary: commands.show, path: wire.showPath },
  }
}

export const baselineCommands: AdminCommandSpecs = {
  'config ts accept loss (<loss-id>|all)': {
    summary: 'Stop expecting something that used to work, so that netq check reachability passes without it',
    values: { 'loss-id': 'the Loss ID of a failure of netq check reachability' },
    examples: ['netq config ts accept loss 3fa9c1', 'netq config ts accept loss all'],
    path: '/v1/baseline/accept',
    body: (args) => ({ id: args.all ? 'all' : args['loss-id'] }),
  },
  'config ts learn baseline': {
    summary: 'Expect everything that works now, without waiting two minutes. This accepts no loss',
    path: '/v1/baseline/learn',
  },
}

/** Commands for encrypted backups. */
export const backupEncryptionCommands: AdminCommandSpecs = {
  'config ts add backup-recipient <name> key <public-key>': {
    summary: 'Encrypt the backups of all servers to this age public key',
    values: {
      name: 'a descriptive name: 1 to 64 letters, digits, dots, dashes or underscores',
      'public-key': 'an age public key (age1...), as printed by age-keygen',
    },
    examples: [
      'netq config ts add backup-recipient vault key age1xsvr93nvusnthtahz9jk3gr36gcygvx72n7exdjw5ce0gxfae5ksgaxhw3',
    ],
    path: '/v1/recipients/add',
    body: (args) => ({ name: args.name, recipient: args['public-key'] }),
  },
  'config ts show backup-recipient': {
    summary: 'List the public keys to which backups are encrypted',
    path: '/v1/recipients/show',
  },
  'config ts del backup-recipient <name>': {
    summary: 'Stop encrypting new backups to this public key',
    values: { name: { description: 'recipient name', completeFrom: 'recipients' } },
    path: '/v1/recipients/delete',
    body: ({ name }) => ({ name }),
  },
}

/** Commands that forward the audit log. `show audit` is a query. */
export const auditCommands: AdminCommandSpecs = {
  'config ts set audit-syslog <ip> [port <1-65535>] [protocol (udp|tcp|tls)] [ca <file>] [server-name <name>]':
    {
      summary:
        'Forward the audit log to a syslog server (default: TCP, or TLS with a CA; port 514, or 6514 for TLS)',
      values: {
        file: "PEM file with the CA certificates that verify the syslog server's certificate",
        name: "DNS name in the syslog server's certificate (default: its IP address)",
      },
      examples: [
        'netq config ts set audit-syslog 10.0.0.9 protocol tls ca ca.pem server-name logs.example.net',
      ],
      readsFile: true,
      path: '/v1/audit-syslog/set',
      body(args) {
        const { ip, file, name } = args
        const protocol = SYSLOG_PROTOCOLS.find((word) => args[word] === true) ?? (file ? 'tls' : 'tcp')
        const port = Number(args['1-65535'] ?? SYSLOG_PORTS[protocol])
        return { host: ip, port, protocol, file, ca: file && readCaFile(String(file)), serverName: name }
      },
    },
  'config ts show audit-syslog': {
    summary: 'Show where the audit log is forwarded, and whether that works',
    path: '/v1/audit-syslog/show',
  },
  'config ts del audit-syslog': { summary: 'Stop forwarding the audit log', path: '/v1/audit-syslog/delete' },
}
