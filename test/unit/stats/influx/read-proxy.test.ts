import { expect, onTestFinished, test } from 'vitest'
import type { InfluxEndpoint } from '../../../../src/stats/influx/credentials.ts'
import { InfluxReadProxy } from '../../../../src/stats/influx/read-proxy.ts'
import { freshAddresses } from '../../../support/addresses.ts'

async function fetchThroughProxy(endpoint: InfluxEndpoint, path = '/query?u=grafana&q=SHOW+DATABASES') {
  const logged: string[] = []
  const proxy = new InfluxReadProxy(endpoint, { error: (message) => void logged.push(message) })
  const [address] = freshAddresses()
  await proxy.open(address, 8086)
  onTestFinished(() => proxy.close())
  const response = await fetch(`http://${address}:8086${path}`)
  return { status: response.status, body: await response.text(), logged }
}

const stopped = { socket: '/nonexistent/influxdb.sock', passwordFile: '/nonexistent/password' }

test('answers a bug with 500 and logs its stack', async () => {
  const { status, body, logged } = await fetchThroughProxy(undefined as never)
  expect([status, JSON.parse(body)]).toEqual([500, { error: expect.stringContaining('Internal error') }])
  expect(logged).toEqual([expect.stringMatching(/Cannot read properties .*read-proxy\.ts:\d+/)])
})

test('answers with 502 while InfluxDB is down, and with 400 for an invalid URL, without logging an error', async () => {
  expect(await fetchThroughProxy(stopped)).toMatchObject({ status: 502, logged: [] })
  expect(await fetchThroughProxy(stopped, '//')).toMatchObject({ status: 400, logged: [] })
})
