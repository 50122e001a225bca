import type { Timeline } from './faults.ts'
import type { ReleaseServer } from './release.ts'

/** What a release printed as JSON, by command line. */
export type Answers = Record<string, unknown>

const TABLE_QUERIES = [
  'show interfaces',
  'show ip addresses',
  'show ip routes',
  'show ipv6 neighbors',
  'show lldp',
  'show bgp',
  'show ntp',
  'show inventory os',
  'show sensors all',
]

const SETTING_QUERIES = [
  ...[
    ...['limits', 'channels', 'snapshot', 'blueprint', 'checks', 'suppression', 'api-token', 'enrollment'],
    ...['read-access', 'audit-syslog', 'backup-recipient', 'site', 'sso'],
    ...['flow-learning', 'passive-loss', 'intent', 'tca', 'trace summary'],
    ...['labels', 'silences', 'credentials', 'devices'],
  ].map((name) => `show ${name}`),
  ...['retention', 'validation', 'probes', 'certificate'].map((name) => `config ts show ${name}`),
  'change list',
  'export',
]

async function readAll(server: ReleaseServer, commands: readonly string[]): Promise<Answers> {
  const answers: Answers = {}
  for (const command of commands) answers[command] = await server.readJson(command)
  return answers
}

/** Queries everything that a later release must show in the same way. */
export async function readAnswers(server: ReleaseServer, { times, alertIds }: Timeline) {
  const range = `between ${times.healthy} and ${times.faulty}`
  return {
    tables: await readAll(server, [...TABLE_QUERIES, 'show agents', 'show baseline']),
    history: await readAll(server, [
      ...TABLE_QUERIES.map((query) => `${query} around ${times.healthy}`),
      ...[times.cut, times.faulty].flatMap((time) =>
        ['show interfaces', 'show bgp', 'show ip routes', 'show alerts'].map(
          (query) => `${query} around ${time}`,
        ),
      ),
      'show interfaces around healthy',
      `show changes ${range}`,
      `show events ${range}`,
      `show audit between 2020-01-01 and ${times.faulty}`,
      `show outages ${range}`,
    ]),
    settings: await readAll(server, SETTING_QUERIES),
    alerts: await readAll(server, [
      'show alerts all',
      ...Object.values(alertIds).map((id) => `show alerts ${id}`),
    ]),
  }
}
