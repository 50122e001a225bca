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

const showSettings = (...names: string[]): string[] => names.map((name) => `config ts show ${name}`)

/** By the first release that has them. */
const SETTING_QUERIES = {
  '0.2.0': [
    ...showSettings('limits', 'retention', 'notifier', 'snapshot', 'blueprint', 'checks', 'suppression'),
    ...showSettings('validation', 'api-token', 'enrollment', 'read-access', 'clear-text', 'probes'),
    ...showSettings('audit-syslog', 'backup-recipient', 'certificate'),
    'show tca',
    'show trace summary',
  ],
  '0.3.0': [
    ...showSettings('alert-severity', 'store-access', 'intent', 'site', 'sso'),
    ...['show labels', 'show silences', 'show credentials', 'show devices', 'change list'],
  ],
  '0.4.0': [...showSettings('flap-hold', 'flow-learning'), 'export'],
  '0.5.0': showSettings('passive-loss'),
}

async function readAll(server: ReleaseServer, commands: readonly string[]): Promise<Answers> {
  const answers: Answers = {}
  for (const command of commands) answers[command] = await server.readJson(command)
  return answers
}

/** Queries everything that a later release must show in the same way. */
export async function readAnswers(server: ReleaseServer, { times, alertIds }: Timeline) {
  const range = `between ${times.healthy} and ${times.faulty}`
  const settingQueries = Object.entries(SETTING_QUERIES).flatMap(([since, commands]) =>
    server.isAtLeast(since) ? commands : [],
  )
  return {
    tables: await readAll(server, [
      ...TABLE_QUERIES,
      'show agents',
      ...(server.isAtLeast('0.3.0') ? ['show baseline'] : []),
    ]),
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
      ...(server.isAtLeast('0.3.0') ? [`show outages ${range}`] : []),
    ]),
    settings: await readAll(server, settingQueries),
    alerts: await readAll(server, [
      'show alerts all',
      ...Object.values(alertIds).map((id) => `show alerts ${id}`),
    ]),
  }
}
