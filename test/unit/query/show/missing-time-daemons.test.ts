import { expect, test } from 'vitest'
import { agent, FakeReader, HOUR, NOW, show, stored } from '../../../support/query/fake-reader.ts'

test('only a node on which no time daemon runs or should run lacks one', async () => {
  const toAgent = (hostname, record = {}, info = {}) =>
    agent(hostname, record, { ntpSync: undefined, ...info })
  const timesyncd = (hostname, status) =>
    stored(hostname, { service: 'systemd-timesyncd', active: false, status })
  const agents = [
    ...['bare', 'disabled', 'hung', 'stopped'].map((hostname) => toAgent(hostname)),
    toAgent('rotten', { seen: NOW - HOUR }),
    toAgent('unread', {}, { unreadable: { ntp: { since: NOW, why: 'timed out' } } }),
    toAgent('container', {}, { unseen: { ntp: ['host'] } }),
    agent('synchronized'),
  ]
  const reader = new FakeReader(agents, {
    ntp: [stored('hung', { ntpApp: 'chrony', ntpSync: 'unknown' })],
    services: [timesyncd('disabled', 'ok'), timesyncd('stopped', 'error')],
  })
  const reply = JSON.parse((await show({ question: 'agents', args: { json: true } }, reader, NOW)).body)
  expect(reply.agents.flatMap((one) => (one.lacksTimeDaemon ? one.hostname : []))).toEqual([
    'bare',
    'disabled',
  ])
})
