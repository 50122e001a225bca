/** Each value has the word `sesame`, so that a test can search any output for a leak. */
export const SAMPLE_SECRETS = {
  COMMUNITY: 'sesame-community',
  AUTH: 'sesame-auth',
  PRIVACY: 'sesame-privacy',
  PASSWORD: 'sesame-password',
  HOOK: 'http://127.0.0.1:9/sesame',
  SIGNING: 'sesame-signing-secret',
  MAIL: 'sesame-mail',
}

export const toReference = (name: string) => `\${env:${name}}`

/** Has an object of every section. */
export const SAMPLE_CONFIGURATION = `settings:
  probes: off
  flow-learning: on
limits:
  history-days: 60
  history-days:route: 7
labels:
  leaf01: {role: leaf, rack: 07}
imported-labels:
  leaf02: {site: ams}
intent:
  web-to-db: {from: role=leaf, reach: [10.0.0.9, db*], port: 5432}
credentials:
  lab:
    type: snmp-v2c
    community: ${toReference('COMMUNITY')}
  core:
    type: snmp-v3
    user: netq
    auth_protocol: SHA-256
    auth_passphrase: ${toReference('AUTH')}
    privacy_protocol: aes
    privacy_passphrase: ${toReference('PRIVACY')}
  login:
    type: password
    user: netq
    password: ${toReference('PASSWORD')}
devices:
  sw1: {address: 127.0.0.1, port: 16101, credential: lab}
  sw2: {address: 127.0.0.1, port: 16102, credential: login, driver: eos}
notifier:
  console_url: https://netq.example.net:9443
channels:
  - name: hook
    type: webhook
    url: ${toReference('HOOK')}
    secret: ${toReference('SIGNING')}
  - name: mail
    type: email
    server: 127.0.0.1
    port: 9
    user: netq
    password: ${toReference('MAIL')}
    from: netq@example.net
    to: noc@example.net
filters:
  - name: 20
    rule: {type: Fan}
    output: [None]
  - name: 10
    rule: {severity: CRITICAL}
    output: [hook]
thresholds:
  busy: {event: TCA_CPU_UTILIZATION_UPPER, scope: leaf*, threshold: 90, duration: 90s, channels: [mail]}
suppressions:
  spare-links: {check: interfaces, hostname: leaf*, about: swp3*, until: 2100-01-01T00:00:00Z}
validations:
  peering: {check: bgp, every: 5m}
blueprint:
  leaf01:swp51: spine01:swp1
`
