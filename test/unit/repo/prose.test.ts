import { readdirSync, readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { describe, expect, it } from 'vitest'

/*
 * Code must not parse netq's own messages, so that rewording one breaks nothing. Only the
 * output of other programs may be matched.
 */

const root = resolve(import.meta.dirname, '../../..')
/**
 * Exempt: the wire formats map the text of earlier releases, `tables` and `collect` parse other programs, and
 * `text` formats text.
 */
const EXEMPT = /^src\/(protocol(?!\/grammar)|base\/text|tables|collect\/(linux|vendors|eos|nxos|junos))\//

/** Foreign text that a file may match; `*` allows any. */
const FOREIGN: Readonly<Record<string, { readonly why: string; readonly literals: readonly string[] }>> = {
  'src/watch/discovery/data-plane.ts': {
    why: "the names of containerlab's kinds, and of images and processes",
    literals: ['*'],
  },
  'src/query/changes/causes/chain.ts': { why: "FRR's configuration", literals: ['*'] },
  'src/app/container/upgrade-guard.ts': { why: "Redis's configuration", literals: ['/^port [1-9]/m'] },
  'src/cluster/upgrade/clients.ts': { why: 'audit entries of earlier releases', literals: ['console login'] },
  'src/query/sql/handler.ts': { why: 'SQLite', literals: ['/^no such /'] },
  'src/agent/sources/bird-control.ts': { why: "BIRD's socket names", literals: ['bird'] },
  'src/query/service/token-authenticator.ts': { why: 'HTTP', literals: ['/^Bearer +(\\S+) *$/i'] },
  'src/cli/core/unix-http-client.ts': { why: 'HTTP', literals: ['/chunked/i'] },
  'src/cli/main.ts': { why: 'command syntax', literals: ['/^(config show|help|example|status) /'] },
  'src/cli/parse/match.ts': {
    why: 'command syntax',
    literals: ['add credential '],
  },
  'src/cli/core/command.ts': { why: 'command syntax', literals: ['/^(config ts )?show /'] },
  'src/cli/parse/object-forms.ts': { why: 'command syntax', literals: ['*'] },
  'src/cli/parse/other-tools.ts': { why: 'command syntax', literals: ['*'] },
  'src/access/auth/sso/provider.ts': { why: 'openid-client', literals: ['/JWS algorithm|JW[ST] "alg"/'] },
  'src/cli/parse/secret-words.ts': { why: 'command syntax', literals: ['*'] },
  'src/settings/api-tokens/scopes.ts': {
    why: 'query names',
    literals: ['/^trace(-|$)/', '/^query(-|$)/', '/^(check|validation)(-|$)/'],
  },
  'src/settings/devices/fingerprint.ts': { why: 'a value of a type', literals: ['host key'] },
  'src/settings/devices/private-key.ts': { why: 'PEM', literals: ['*'] },
  'src/settings/devices/profile.ts': { why: "the syntax of a profile's states", literals: ['*'] },
  'src/settings/framework/configuration.ts': { why: 'the syntax of a secret reference', literals: ['*'] },
  'src/cli/settings/labels/inventory-labels.ts': { why: "Ansible's variables", literals: ['*'] },
  'src/cli/settings/device-files/device-file.ts': { why: "keys of an operator's file", literals: ['*'] },
  'src/cli/settings/device-files/device-list.ts': {
    why: "column heads of an operator's file",
    literals: ['*'],
  },
  'src/cli/settings/device-files/inventory-devices.ts': { why: 'YAML', literals: ['/^(|~|null)$/'] },
  'src/cli/settings/device-files/inventory-yaml.ts': { why: 'YAML', literals: ['/^(|~|null)$/i'] },
  'src/cli/parse/repairs.ts': { why: "other CLIs' keywords", literals: ['*'] },
  'src/cli/parse/vendor-spellings.ts': { why: "other CLIs' command syntax", literals: ['*'] },
  'src/protocol/grammar/view-words.ts': { why: "other CLIs' keywords", literals: ['*'] },
  'src/query/show/view-arguments.ts': { why: "other CLIs' keywords", literals: ['*'] },
  'src/agent/sample/resources.ts': { why: 'files of the kernel', literals: ['*'] },
  'src/agent/sample/mounts.ts': { why: 'mount tables', literals: ['*'] },
  'src/notifier/channels/mail-greeting.ts': { why: 'default hostnames', literals: ['*'] },
  'src/settings/notifier/channel-spellings.ts': { why: 'command syntax', literals: ['*'] },
  'src/settings/notifier/rule-problems.ts': {
    why: 'interface names',
    literals: ['/^(swp|eth|en[ops]|bond|vlan|vni|Ethernet)\\*$/'],
  },
  'src/query/samples/ethtool-stats.ts': { why: "names of drivers' counters", literals: ['*'] },
  'src/agent/sample/optics.ts': { why: 'ethtool', literals: ['*'] },
  'src/agent/sample/driver-counters.ts': { why: 'a script of its own', literals: ['/^port /m'] },
  'src/poller/commands/eapi-runner.ts': { why: "eAPI's errors", literals: ['*'] },
  'src/poller/commands/mask-json.ts': { why: "keys of devices' JSON", literals: ['*'] },
  'src/collect/snmp/interfaces.ts': { why: "devices' interface names and sysDescr", literals: ['*'] },
  'src/collect/snmp/inventory.ts': { why: "devices' sysDescr", literals: ['*'] },
  'src/collect/snmp/entity-sensors.ts': { why: "devices' sensor names", literals: ['*'] },
  'src/collect/snmp/routes.ts': { why: "devices' interface names", literals: ['/^(null|nu) ?0$/i'] },
  'src/agent/probe/fping.ts': { why: 'fping', literals: ['*'] },
  'src/agent/sources/vtysh-wrapper.ts': { why: "SONiC's vtysh, and Docker", literals: ['*'] },
  'src/query/topology/tiers.ts': { why: 'names of ports and hosts', literals: ['*'] },
  'src/network/forwarding/router.ts': { why: 'selectors of ip rule', literals: ['from all l3mdev set'] },
  'src/network/expectations/routing-ports.ts': { why: "vendors' OSPF states", literals: ['/^full$/i'] },
  'src/checks/monitor/finding-diagnosis.ts': { why: "BGP daemons' reasons", literals: ['/hold timer/i'] },
  'src/checks/addresses.ts': { why: 'interface names', literals: ['*'] },
  'src/collect/snmp/saved-walk.ts': { why: 'snmpwalk', literals: ['*'] },
  'src/admin/uploads/blueprint/netbox.ts': { why: "NetBox's export", literals: ['*'] },
  'src/cli/settings/device-files/device-csv.ts': { why: "other tools' column heads", literals: ['*'] },
  'src/cli/settings/device-files/tool-exports.ts': { why: "other tools' device lists", literals: ['*'] },
  'src/cli/settings/device-files/inventory-ini.ts': { why: "Ansible's variables", literals: ['*'] },
  'src/cli/settings/device-files/inventory-connection.ts': { why: "Ansible's variables", literals: ['*'] },
  'src/network/filtering/fields.ts': { why: 'syntax of nft and iptables', literals: ['*'] },
  'src/network/filtering/mss-clamps.ts': { why: 'syntax of nft and iptables', literals: ['*'] },
  'src/network/filtering/side-effects.ts': { why: 'syntax of nft and iptables', literals: ['*'] },
  'src/network/filtering/kube-lookup.ts': { why: 'syntax of nft', literals: ['*'] },
  'src/network/filtering/nft-parser.ts': { why: 'syntax of nft', literals: ['*'] },
  'src/network/forwarding/route-registry.ts': { why: 'names of routing protocols', literals: ['*'] },
  'src/cluster/probes/endpoints.ts': { why: 'names of interfaces and VRFs', literals: ['*'] },
  'src/notifier/channels/classify-response.ts': { why: 'responses of receivers', literals: ['*'] },
  'src/access/audit/mask-arguments.ts': { why: 'formats of secrets', literals: ['*'] },
  'src/settings/notifier/field-schemas.ts': { why: 'PEM', literals: ['PRIVATE KEY-----'] },
  'src/notifier/channels/smtp-errors.ts': { why: 'SMTP commands and replies', literals: ['*'] },
  'src/cluster/backup/files.ts': {
    why: 'file names',
    literals: [
      '/^appendonly\\.aof_(master|replica)_(\\d{4}-\\d\\d-\\d\\d)_(\\d\\d)(\\d\\d)(\\d\\d)\\.gz(\\.age)?$/',
    ],
  },
  'src/cluster/backup/encryption.ts': { why: 'the age format', literals: ['BEGIN AGE ENCRYPTED FILE'] },
  'src/base/platform/age.ts': { why: 'the age library', literals: ['no identity matched'] },
  'src/cluster/pki/certificate-validation.ts': { why: 'PEM and X.509', literals: ['*'] },
  'src/cluster/pki/installed-certificate.ts': { why: 'PEM', literals: ['-----BEGIN CERTIFICATE-----'] },
  'src/cluster/backup/temp-redis.ts': {
    why: 'redis-server and zlib',
    literals: [
      "/Can't handle RDB format version/",
      '/Unexpected end of file|Short read|truncated/i',
      '/Valkey/',
      '/Bad file format/',
      'incorrect header check',
    ],
  },
  'src/cluster/control/act/peer-ca-bundle.ts': {
    why: 'PEM',
    literals: ['/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g'],
  },
  'src/cluster/control/observe/local-probe.ts': {
    why: 'Sentinel, and its configuration',
    literals: ['/No such master/', '/s_down|disconnected/', '/^port [1-9]/m'],
  },
  'src/store/aof/format.ts': {
    why: 'redis-check-aof and redis-check-rdb',
    literals: [
      "/Can't handle RDB format version|(Foreign|Future) RDB version/",
      '/Wrong signature/',
      '/Permission denied|Operation not permitted|Read-only file system/',
    ],
  },
  'src/cluster/redis/config.ts': { why: 'a line of a file', literals: ['/^# settings [0-9a-f]+$/m'] },
  'src/store/history-backup-layout.ts': {
    why: 'file names',
    literals: ['/^\\d{6}\\.(base|delta|tail)(?!\\.age)/'],
  },
  'src/store/history-manifest.ts': {
    why: 'file names',
    literals: ['/^\\d{6}\\.(base|delta|tail)(\\.age)?$/'],
  },
  'src/store/migrations/silences.ts': {
    why: 'comments of earlier releases',
    literals: ['/^until netq change end ([\\w.-]{1,64})$/'],
  },
  'src/store/client/stream.ts': { why: 'Redis', literals: ['/no such key/'] },
  'src/store/client/connection.ts': {
    why: 'Node and ioredis',
    literals: [
      '/timeout|timed out/i',
      'Command timed out',
      'Unknown RESP type',
      "/^Connection is closed|^Stream isn't/",
    ],
  },
  'src/store/ingest/session.ts': {
    why: 'Redis',
    literals: ['/^(LOADING|MASTERDOWN|UNBLOCKED|BUSY) |^ERR WAIT /'],
  },
  'src/network/filtering/ipsets.ts': { why: 'ipset', literals: ['*'] },
  'src/network/filtering/iptables-parser.ts': { why: 'iptables-save', literals: ['*'] },
  'src/network/filtering/ruleset.ts': { why: 'nft and iptables-save', literals: ['*'] },
  'src/base/config/yaml/secret-keys.ts': { why: 'configuration keys, and the YAML library', literals: ['*'] },
  'src/notifier/config/parse.ts': { why: "a value in NetQ's netq.yml", literals: ['/^debug$/i'] },
  'src/query/checks/custom/conditions.ts': { why: 'condition syntax', literals: ['*'] },
  'src/cluster/support/collect.ts': { why: 'file names', literals: ['/^(cts|netq)[\\w-]*\\.log(\\.1)?$/'] },
  'src/cluster/support/redact.ts': { why: 'configuration keys', literals: ['*'] },
}

const REGEX =
  /(?<=[=(,:!&|?{;[]\s*|\breturn\s+|\n\s*)\/(?![*/\s])(?:[^/\\\n[]|\\.|\[(?:[^\]\\\n]|\\.)*\])+\/[dgimsuvy]*/g
const SEARCHED = /\.(?:startsWith|endsWith|includes|indexOf|search|match)\(\s*(['"`])((?:\\.|(?!\1).)*)\1/g
const COMPARED = /[!=]==?\s*(['"`])((?:\\.|(?!\1).)*)\1|\bcase (['"`])((?:\\.|(?!\3).)*)\3:/g

/** Strips the syntax from a regular expression: classes, escapes and group names. */
const bare = (regex: string) =>
  regex
    .replace(/\/[a-z]*$/, '')
    .replace(/\\[pP]\{[^}]*\}|\\.|\[(?:[^\]\\]|\\.)*\]/g, '.')
    .replace(/\(\?<\w+>/g, '(')

/** A lowercase word that is not a field name or part of one. */
const WORD = /(?<![\w.@"-])[A-Z]?[a-z]{4,}(?![\w=_.?-]|:(?! ))/
const TWO_WORDS = /[A-Za-z]{2}:? [A-Za-z]/
/** A word followed by a space: the start of a message. */
const BEGINS = /[a-z]{2}:? $|[A-Z]{2}: $/

/** Lists the literals that a source file matches against and that look like prose. */
function findProse(source: string): string[] {
  const code = source
    .replace(/\/\*[\s\S]*?\*\//g, (comment) => comment.replace(/[^\n]/g, ' '))
    .replace(/(^|\s)\/\/ .*$/gm, '')
  const regexes = [...code.matchAll(REGEX)].map(([found]) => found)
  const searched = [...code.matchAll(SEARCHED)].map((match) => match[2] ?? '')
  const compared = [...code.matchAll(COMPARED)].map((match) => match[2] ?? match[4] ?? '')
  return [
    ...regexes.filter((regex) => WORD.test(bare(regex)) || TWO_WORDS.test(bare(regex))),
    ...searched.filter((text) => TWO_WORDS.test(text) || BEGINS.test(text)),
    ...[...code.matchAll(/\.(?:startsWith|endsWith)\(\s*'([a-z]{4,})'/g)].map((match) => match[1] ?? ''),
    ...compared.filter((text) => TWO_WORDS.test(text)),
  ]
}

const files = readdirSync(join(root, 'src'), { recursive: true, encoding: 'utf8' })
  .filter((name) => name.endsWith('.ts'))
  .map((name) => `src/${name}`)
  .filter((name) => !EXEMPT.test(name))
const found = new Map(files.map((file) => [file, findProse(readFileSync(join(root, file), 'utf8'))]))

describe('message text', () => {
  it('is matched only where another program wrote it', () => {
    const wrong = [...found].flatMap(([file, prose]) => {
      const allowed = FOREIGN[file]?.literals ?? []
      return allowed.includes('*')
        ? []
        : prose.filter((text) => !allowed.includes(text)).map((text) => `${file}: ${text}`)
    })
    expect(wrong).toEqual([])
  })

  it('has no unused entry in the allow list', () => {
    const idle = Object.entries(FOREIGN).flatMap(([file, { literals }]) => {
      const prose = found.get(file) ?? []
      return literals
        .filter((text) => (text === '*' ? prose.length === 0 : !prose.includes(text)))
        .map((text) => `${file}: ${text}`)
    })
    expect(idle).toEqual([])
  })
})

describe('the prose detector', () => {
  it.each([
    // Prose.
    ["'unreachable' in seen && /certificate/.test(seen.unreachable)", '/certificate/'],
    ["if (/holds data and/.test(report?.doing ?? '')) {", '/holds data and/'],
    [
      'if (/put aside|agents wait|takes the place/.test(line)) say(line)',
      '/put aside|agents wait|takes the place/',
    ],
    ["role === 'master' && !/^(unreachable|Redis )/.test(status)", '/^(unreachable|Redis )/'],
    ['return /^no writes/.test(master.status)', '/^no writes/'],
    [
      'const onItsWay = /^(loading|starting|stale|not configured)\\b/',
      '/^(loading|starting|stale|not configured)\\b/',
    ],
    ["status.replace(/^unreachable:.*/, '')", undefined],
    ["why?.startsWith('failover')", 'failover'],
    ["why.startsWith('not running')", 'not running'],
    ["mistake.replace(/^command, line \\d+: /, '')", '/^command, line \\d+: /'],
    ["const isUnknown = (note: string) => note.startsWith('UNKNOWN: ')", 'UNKNOWN: '],
    ["if (to === 'no quorum')", 'no quorum'],
    ["case 'Redis is down':", 'Redis is down'],
    // Not prose.
    ["if (status === 'ok')", undefined],
    ['/^used_memory:(\\d+)/m.exec(text)', undefined],
    ['if (/^slave\\d+$/.test(name))', undefined],
    ["flags.includes('failover_in_progress')", undefined],
    ["error.message.startsWith('READONLY')", undefined],
    ['// what is /put aside/ here', undefined],
  ])('%s', (line, what) => {
    expect(findProse(line)[0]).toBe(what)
  })
})
