import { execFileSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { ReleaseServer } from './release.ts'

/** Has what no command can set: PagerDuty's URL, the proxy, and a silence of more than a year. */
const NETQ_YML = `netq-notifier:
  proxy: http://127.19.0.9:9
notifier-integrations:
  - name: pager
    type: pagerduty
    api_integration_key: sesame-routing-key
    url: http://127.19.0.9:9/pagerduty
    severity: CRITICAL
notifier-filters:
  - name: spine-bgp
    rule: {hostname: spine.*, type: BgpSession}
    output: [pager]
    terminate_on_match: false
  - name: default
    output: [ALL]
notifier-silences:
  - name: leaf04-rebuild
    rule: {hostname: leaf04}
    until: 2100-01-01T00:00:00Z
netq-backup:
  max_age: 14d
`

const CUSTOM_CHECK = `table: link
hosts: leaf*
where: {interface: swp51}
must: {mtu: '>= 1280'}
at_least: 1
message: the uplink is missing or too small
`

/** The files that the commands of settings.ts read. */
const INPUT_FILES = {
  'blueprint.dot': `graph G {
  "leaf02":"swp51" -- "spine01":"swp2"
  "leaf03":"swp51" -- "spine01":"swp3"
}
`,
  'intent.yml': `rules:
  leaf-to-spine: {from: leaf02, reach: spine01}
  isolated: {from: role=border, never: 203.0.113.0/24}
`,
  'inventory.json': JSON.stringify({
    _meta: { hostvars: { leaf01: { site: 'ams', rack: 'r1' }, spine01: { site: 'fra' } } },
    all: { children: ['ungrouped'] },
    ungrouped: { hosts: ['leaf01', 'spine01'] },
  }),
  'configuration.yml': `profiles:
  acme:
    match: [1.3.6.1.4.1.32473]
    sensors:
      - {type: temp, value: 1.3.6.1.4.1.32473.1.1.3, scale: 0.1}
    cpu: [{percent: 1.3.6.1.4.1.32473.3.1.0}]
`,
}

/** Writes the server's configuration files, and the input files and keys of its commands. */
export function writeSettingFiles({ folder, paths, address }: ReleaseServer): void {
  const write = (path: string, text: string): void => {
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(path, text)
  }
  write(paths.netqConfig, NETQ_YML)
  write(join(paths.checks, 'uplinks.yml'), CUSTOM_CHECK)
  for (const [name, text] of Object.entries(INPUT_FILES)) write(join(folder, name), text)
  const run = (command: string): void => {
    const [program, ...words] = command.split(' ')
    execFileSync(program!, words, { cwd: folder, stdio: 'pipe' })
  }
  run('age-keygen -o backup.key')
  execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-C', 'netq', '-f', join(folder, 'login.key')])
  run('openssl genpkey -algorithm ec -pkeyopt ec_paramgen_curve:prime256v1 -out https.key')
  run(
    `openssl req -x509 -key https.key -out https.crt -days 36500 -subj /CN=netq.example.net -addext subjectAltName=DNS:netq.example.net,IP:${address}`,
  )
}
