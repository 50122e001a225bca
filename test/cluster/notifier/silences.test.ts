import { expect, onTestFinished, test } from 'vitest'
import { TestCluster } from '../../support/cluster.ts'
import { fetchRest } from '../../support/rest.ts'
import { until } from '../../support/until.ts'

test('only a token with the scope adds and ends a silence, and every change is audited', async () => {
  const cluster = new TestCluster()
  onTestFinished(() => cluster.end())
  for (const server of cluster.servers) server.startsNetqdOnDemand = false
  await cluster.form()
  const replica = cluster.getServer('ts02')
  const netq = async (line: string) => (await cluster.netq('ts02', ...line.split(' '))).out.trim()
  const waitForOutput = (line: string, pattern: RegExp) =>
    until(`${line} shows ${pattern}`, async () => pattern.test(await netq(line)))
  const reader = await netq('add api-token reader')
  const bot = await netq('add api-token bot scope silence')
  const send = async (method: string, path: string, request?: unknown, token = bot) => {
    const options = { method, token, ...(request !== undefined && { body: JSON.stringify(request) }) }
    const { status, body } = await fetchRest(replica.address, `/api/v1/silences${path}`, options)
    return { ...JSON.parse(body), status }
  }
  await until('the replica has the tokens', async () => (await send('GET', '')).status === 403)

  const request = { hostnames: 'leaf*', from: 4e9, for: '2h', comment: 'ticket 4711' }
  expect(await send('POST', '', request, reader)).toMatchObject({ status: 403 })
  expect(await send('DELETE', '/silence-1', undefined, reader)).toMatchObject({ status: 403 })
  for (const change of [{ by: 'root' }, { for: 'long' }, { until: 5e9 }, { from: 'x' }, { hostnames: 'a|b' }])
    expect(await send('POST', '', { ...request, ...change })).toMatchObject({
      status: 400,
      code: 'bad-silence',
    })
  expect(await send('POST', '', 'leaf01')).toMatchObject({ status: 400 })
  const silences = [{ name: 'silence-1', state: 'scheduled', from: 4e9, until: 4e9 + 7200, by: 'token bot' }]
  expect(await send('POST', '', request)).toMatchObject({ status: 200, silences })
  await waitForOutput('show silences', /silence-1 +scheduled +hostname: leaf\.\* .* token bot +ticket 4711/)
  expect(await send('GET', '', undefined, reader)).toMatchObject({ silences })
  expect(await send('DELETE', '/leaf%2A')).toMatchObject({ status: 200, silences })
  expect(await send('DELETE', '/silence-1')).toMatchObject({ status: 404, code: 'no-silence' })
  await waitForOutput('show audit', / bot .* succeeded +netq unsilence name=\S*leaf/)

  expect(await netq('silence spine01 for 1h')).toMatch(/^Silenced spine01 until /)
  await waitForOutput('show silences json', /"by": "(?!token)/)
  await waitForOutput('show audit', /succeeded +netq silence .*hostnames=spine01/)

  expect(await netq('silence leaf09 from sat 22:00 Europe/Amsterdam until 02:00 weekly')).toContain(
    'in Europe/Amsterdam',
  )
  await waitForOutput('show silences', /silence-2 +\w+ \(weekly, Europe\/Amsterdam\)/)
  await netq('silence leaf02 for 1h weekly')
  await waitForOutput('show silences', /silence-3 +active \(weekly, UTC\)/)
  expect(await netq('unsilence leaf02')).toMatch(/^Ended this week's window of silence-3/)
  await waitForOutput('show silences', /silence-3 +scheduled \(weekly, UTC\)/)
  await netq('unsilence silence-3')
  await until('the series has ended', async () => !(await netq('show silences')).includes('silence-3'))
})
