import { expect, it } from 'vitest'
import { parse } from 'yaml'
import { listContainerServices, parseContainerSettings } from '../../../../src/app/container/settings.ts'
import { readRepoFile } from '../../../support/markdown.ts'

it('reads a list with spaces or commas, and ignores empty variables', () => {
  const env = { NETQ_SERVERS: ' 10.0.0.5,10.0.0.6 10.0.0.7', NETQ_VRF: 'mgmt', NETQ_ENROLLMENT_TOKEN: '' }
  expect(parseContainerSettings('agent', env)).toEqual({
    role: 'agent',
    servers: ['10.0.0.5', '10.0.0.6', '10.0.0.7'],
    agentOptions: ['vrf', 'mgmt'],
    timerMs: 300_000,
  })
})

it.each([{ NETQ_SERVERS: '10.0.0.5' }, { NETQ_TIMER_SECONDS: '0' }])('rejects %j on a server', (env) => {
  expect(() => parseContainerSettings('server', env)).toThrow(
    new RegExp(`^${Object.keys(env)}: .*Nothing was changed`),
  )
})

it.each([
  ['AB:CD', 'expected SHA-256'],
  ['AB:CD AB:CD', 'expected one for each'],
])('rejects the fingerprints %s', (NETQ_FINGERPRINTS, problem) => {
  expect(() => parseContainerSettings('agent', { NETQ_SERVERS: '10.0.0.5', NETQ_FINGERPRINTS })).toThrow(
    `NETQ_FINGERPRINTS: ${problem}`,
  )
})

it('skips the statistics without InfluxDB, and runs only netqd and the agent on a node', () => {
  expect(listContainerServices('server', () => false)).toEqual([
    'cts-auth',
    'netqd',
    'netq-notifier',
    'netq-history',
    'netq-poller',
    'netq-gui',
  ])
  expect(listContainerServices('agent')).toEqual(['netqd', 'netq-agent'])
})

it('takes an API token, and refuses anything else without printing it', () => {
  const apiToken = `netq_${'a'.repeat(43)}`
  expect(parseContainerSettings('agent', { NETQ_API_TOKEN: apiToken })).toMatchObject({ apiToken })
  expect(() => parseContainerSettings('agent', { NETQ_API_TOKEN: 'hunter2' })).toThrow(
    /^NETQ_API_TOKEN: expected a token(?!.*hunter2)/,
  )
})

it.each(['compose.yml', 'compose.one-machine.yml'])(
  '%s passes NETQ_TIMER_SECONDS to every container',
  (file) => {
    const { services } = parse(readRepoFile(`packaging/container/${file}`), { merge: true })
    for (const { environment } of Object.values<{ environment: NodeJS.ProcessEnv }>(services))
      expect(environment.NETQ_TIMER_SECONDS).toMatch(/^\$\{NETQ_TIMER_SECONDS:-\}$/)
  },
)
