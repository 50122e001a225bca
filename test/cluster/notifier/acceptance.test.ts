import { expect, onTestFinished, test } from 'vitest'
import { expectSuccess } from '../../../lab/cluster/form.ts'
import { TestCluster } from '../../support/cluster.ts'
import { startNetworkAgents } from '../../support/network-agents.ts'
import { FakeFabric } from '../../support/notifier/fake-fabric.ts'
import { fetchRest } from '../../support/rest.ts'
import { until } from '../../support/until.ts'

test('a replica closes alerts by command, by token and by a change, and its checks pass', {
  timeout: 240_000,
}, async () => {
  const cluster = new TestCluster()
  onTestFinished(() => cluster.end())
  for (const server of cluster.servers) {
    server.extras = ['netq-notifier']
    server.startsNetqdOnDemand = false
  }
  await cluster.form()
  const network = new FakeFabric([]).toNetwork()
  const addSubnet = (prefix: string) => {
    network.address('leaf04', 'bridge', `${prefix}.1/24`)
    const learned = network.rows('route').filter(({ row }) => row.prefix === '10.0.0.6/32' && !row.origin)
    for (const { hostname, row } of learned)
      network.put('route', hostname, { ...row, prefix: `${prefix}.0/24` })
  }
  addSubnet('10.1.30')
  const agents = startNetworkAgents(network, cluster)
  onTestFinished(() => agents.stop())
  const master = await cluster.master()
  const replica = cluster.servers.find(({ name }) => name !== master.name)!
  const netq = (line: string) => cluster.netq(replica.name, ...line.split(' '))
  const run = (line: string) => expectSuccess(netq(line))
  const createToken = async (scope: string) => (await run(`add api-token bot-${scope} scope ${scope}`)).trim()
  const acknowledger = await createToken('acknowledge')
  const acceptor = await createToken('accept')
  await until(
    'all routes are stored',
    async () => JSON.parse(await run('show ip routes json')).route.length === network.rows('route').length,
  )
  await run('learn baseline')
  network.drop('route', ({ hostname, row }) => hostname !== 'leaf03' && row.prefix === '10.0.0.5/32')
  network.change('leaf01', 'swp51', { mtu: 1400 })
  agents.collect()
  const findAlert = async (text: string) => {
    const find = async () =>
      JSON.parse(await run('show alerts firing json')).alerts.find(({ summary }) => summary.includes(text))
        ?.id
    await until(`an alert about ${text} fires`, async () => (await find()) !== undefined)
    return find()
  }
  const route = await findAlert('10.0.0.5')
  const mtu = await findAlert('MTU')
  // These servers keep no history.
  await expect.poll(() => run('show outages')).toMatch(/ongoing .*10\.0\.0\.5/)

  const path = `/api/v1/alerts/${mtu}/acceptance`
  const send = (token: string, method = 'POST') => fetchRest(replica.address, path, { method, token })
  expect([(await send(acknowledger)).status, (await send(acceptor, 'PUT')).status]).toEqual([403, 405])
  expect((await netq('check mtu')).status).toBe(1)
  expect(JSON.parse((await send(acceptor)).body).results[0]).toMatchObject({ code: 'condition-accepted' })
  await expect.poll(() => run('check mtu')).toMatch(/^Accepted:$/m)
  expect((await netq('check reachability')).status).toBe(1)

  const result = await run(`accept alert ${route} comment retired`)
  expect(result).toMatch(/^Accepted: .*^Accepted loss /ms)
  await expect.poll(async () => (await netq('check reachability')).status).toBe(0)
  await expect.poll(() => run(`show alerts ${route}`)).toMatch(/resolved \(accepted\).*retired/s)
  expect(await netq(`accept alert ${route}`)).toMatchObject({
    status: 1,
    err: expect.stringContaining('already resolved'),
  })
  for (const id of [route, mtu])
    await expect.poll(() => run('show audit')).toMatch(RegExp(`succeeded +netq accept alert id=${id}`))

  const listNames = async () =>
    JSON.parse(await run('show acceptances json')).acceptances.map(({ name }) => name)
  expect(await listNames()).toEqual([`alert-${mtu}`, `alert-${route}`])
  expect((await send(acknowledger, 'DELETE')).status).toBe(403)
  expect((await send(acceptor, 'DELETE')).status).toBe(200)
  await run(`unaccept alert ${route}`)
  await expect.poll(listNames).toEqual([])
  for (const name of ['mtu', 'reachability'])
    await expect.poll(async () => (await netq(`check ${name}`)).status).toBe(1)
  expect(await run(`accept alert ${await findAlert('10.0.0.5')} for 1h`)).toContain('The acceptance ends at')

  // The notifier drops the findings of a suppression, with its own login to the store.
  await findAlert('MTU')
  await run('add suppression known check mtu')
  await expect.poll(() => run('show alerts firing')).not.toContain('MTU')
  network.change('leaf01', 'swp51', { mtu: 9216 })
  agents.collect()
  await until('it has cleared', async () => /^known .* cleared /m.test(await run('show suppression')))

  // A renumbering that is declared only at its end.
  await cluster.startHistory()
  await run('change begin renum nodes leaf04 silence 20m')
  addSubnet('10.1.31')
  network.drop('address', ({ row }) => row.address === '10.1.30.1/24')
  network.drop('route', ({ row }) => String(row.prefix).startsWith('10.1.30.'))
  agents.collect()
  const silenced = await findAlert('10.1.30.0/24')
  const ended = await netq('change end renum settle 2s expect address@leaf04 gap')
  expect(ended.out, ended.err).toMatch(/^Change renum passed.*follows from a declared removal/s)
  expect(await run('show acceptances')).toMatch(/^removal-renum +removed by change renum: address@leaf04 /m)
  expect(await listNames()).not.toContain('change-renum')
  await run('check reachability')
  await run('unaccept removal-renum')
  const restored = await findAlert('10.1.30.0/24')
  const { alerts } = JSON.parse(await run('show alerts all json'))
  const own = alerts.filter(({ summary }) => summary.includes('10.1.30.0/24'))
  expect(Object.fromEntries(own.map(({ id, silenced }) => [id, silenced]))).toEqual({
    [silenced]: true,
    [restored]: false,
  })

  // The report of an open change loses the patterns that are withdrawn.
  await run('change begin other expect check-reachability')
  await expect.poll(async () => (await netq('check reachability')).status).toBe(0)
  await run('unaccept change-other')
  await expect.poll(async () => JSON.parse((await netq('change report other json')).out).expect).toEqual([])
  await expect.poll(async () => (await netq('check reachability')).status).toBe(1)
})
