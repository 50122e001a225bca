import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { until } from '../util/until.ts'
import { withFakeProvider } from './identity-provider.ts'
import type { ReleaseServer } from './release.ts'

/** Set before the faults. The retentions are so long that no test outlives them. */
const FIRST_COMMANDS = [
  'set limit rows 260000',
  'set limit tables 70',
  'set limit mebibytes 300',
  'set limit changes 11000',
  'set limit hosts 4000',
  'set limit new-hosts 150',
  'set limit log-minutes 45',
  'set limit history-days 36500',
  'set limit history-gigabytes 2000',
  'set limit history-days 30000 route',
  'add retention bgp 20GB',
  'add channel slack chat webhook http://127.19.0.9:9/slack severity ERROR tag @netops',
  'add channel webhook tickets url http://127.19.0.9:9/hook secret sesame-signing-secret severity WARNING',
  'add channel email noc server 127.19.0.9:9 from netq@example.net to noc@example.net security tls user netq password sesame-mail',
  'add channel alertmanager am url http://127.19.0.9:9 token sesame-bearer',
  'add notifier syslog 127.19.0.9 port 9 protocol tcp',
  'add filter lab before default rule hostname lab-.* output None',
  'add notifier loglevel warning',
  'add blueprint blueprint.dot',
  'add suppression spare-links check interfaces hostname leaf* about swp3* for 3650d',
  'add validation peering type bgp every 5m',
  'add validation leaves type mtu every 1h include 0 hostnames leaf01,leaf02',
  'add trace name web 192.0.2.3 from leaf02 bidir interval 5m alert-on-failure',
  'add trace name by-mac 02:00:00:00:99:01 vlan 10 from leaf02 interval 1h',
  'add tca event_id TCA_CPU_UTILIZATION_UPPER tca_name busy scope leaf* severity error threshold 90 recovery 70 duration 5m channel noc',
  'add tca event_id TCA_TX_UTILIZATION_UPPER scope spine*,swp* threshold 80 suppress_until 31622400',
  'add tca event_id TCA_DOM_RX_POWER_WARNING_LOWER threshold_type vendor_set is_active false',
  'add notifier console-url https://netq.example.net:9443',
  'silence leaf08 interface swp1 from 2099-01-01T22:00:00Z for 4h comment recabling',
  'add trace name https 192.0.2.3 from leaf02 protocol tcp port 443 size 1400 interval 1h',
  'add label leaf01,leaf02 role=border pod=p1',
  'import labels inventory.json',
  'add intent intent.yml',
  'add site london local',
  'apply configuration.yml',
  'silence leaf09 interface swp1 from "sat 22:00 Europe/Amsterdam" for 4h weekly comment patch window',
  'add channel slack fixes webhook http://127.19.0.9:9/fixes corrections',
  'set limit audit-days 36600',
]

/** Set after the faults, because they would change the alerts or keep the agents from enrolling. */
const LAST_COMMANDS = [
  'add suppression known-mtu check mtu hostname leaf04',
  'config ts add certificate https.crt key https.key',
  'set audit-syslog 127.19.0.9 port 9 protocol tls ca https.crt server-name netq.example.net',
  'set probes on',
  'set enrollment token',
  'set read-access token',
  'add credential campus snmp-v2c community sesame-community',
  'add credential core snmp-v3 user netq auth sha256 sesame-auth privacy aes sesame-privacy',
  'add credential login password user netq sesame-password',
  'add credential keyed ssh-key user netq file login.key',
  'add device 127.19.0.9 credential campus name sw1 port 16101 force',
  'add device 127.19.0.10 credential login driver eos name sw2 port 16102 force',
  'change begin upgrade-4711 nodes leaf02 comment ticket 4711',
  'set flow-learning on',
  'set passive-loss off',
]

const SSO_OPTIONS = [
  'client-id netq administrators net-admins operators noc readers staff groups-claim roles name-claim email',
  'url https://netq.example.net:9443 lifetime 4h auth post ca https.crt',
].join(' ')

export interface RecordedTokens {
  /** Has the default scopes, and never expires. */
  readonly api: string
  /** Has only the scope `check`. */
  readonly scoped: string
  readonly enrollment: string
}

async function addToken(server: ReleaseServer, command: string): Promise<string> {
  const output = await server.run(`add ${command} json`)
  const token = /"token": ?"([^"]+)"/.exec(output)?.[1]
  if (!token) throw new Error(`add ${command} printed no token: ${output}`)
  return token
}

export async function applyFirstSettings(server: ReleaseServer): Promise<RecordedTokens> {
  for (const line of FIRST_COMMANDS) await server.run(line)
  await addToken(server, 'api-token contractor scope show,history expires 3650d')
  return {
    api: await addToken(server, 'api-token dashboard'),
    scoped: await addToken(server, 'api-token pipeline scope check'),
    enrollment: await addToken(server, 'enrollment-token rack7'),
  }
}

/** @param site another server, which runs only while it is added as a site */
export async function applyLastSettings(server: ReleaseServer, site: ReleaseServer): Promise<void> {
  await site.start()
  const token = await addToken(site, 'api-token london scope show,check,history')
  await until('the site accepts queries', async () => {
    const [, fingerprint] = /^Fingerprint:? +(\S+)/m.exec(
      await site.run(`config ts show server ${site.address}`),
    )!
    await server.run(`add site paris server ${site.address} fingerprint ${fingerprint}`, `${token}\n`)
    return true
  })
  await site.stop()
  await withFakeProvider(server, (issuer) =>
    server.run(`set sso ${issuer} ${SSO_OPTIONS}`, 'sesame-client-secret\n'),
  )
  for (const line of LAST_COMMANDS) await server.run(line)
}

export async function addBackupRecipient(server: ReleaseServer): Promise<void> {
  const key = execFileSync('age-keygen', ['-y', join(server.folder, 'backup.key')], { encoding: 'utf8' })
  await server.run(`add backup-recipient vault key ${key.trim()}`)
}
