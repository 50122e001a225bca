import { describe, expect, it } from 'vitest'
import { planAcceptance, planLearning } from '../../../../src/checks/monitor/baseline-edits.ts'
import { Baseline } from '../../../../src/network/expectations/baseline.ts'
import { BaselineLearner } from '../../../../src/network/expectations/baseline-learner.ts'
import { loadReachability } from '../../../../src/query/checks/baseline-handler.ts'
import { listNumbers, readLimit } from '../../../support/limits.ts'
import { createEdgeNetwork, DB } from '../../../support/query/edge-network.ts'
import { NOW } from '../../../support/query/fake-reader.ts'
import { putChain } from '../../../support/query/fake-rulesets.ts'
import {
  ask,
  compareNetworks,
  DATABASE,
  listFlows,
  putSocket,
  WEB,
  watchFlows,
} from '../../../support/query/flows.ts'
import { leafSpine } from '../../query/trace/helpers.ts'

const NAME = `${DATABASE}:5432`
const connect = (network = leafSpine(), port = 5432, ip = DATABASE) =>
  putSocket(network, 'server01', 'connect', WEB, port, ip)
const filter = (network, ...rules) => putChain(network, 'leaf02', 'forward', rules)
const block = (network) => filter(network, 'tcp dport 5432 drop')
const load = (network) => loadReachability({ store: network.reader() }, NOW)
const countFlows = (network) => Baseline.of(network.baseline).list('flow').length

function applyEdit(network, edit) {
  network.baseline = new Map(
    [...new Map([...network.baseline, ...(edit?.rows ?? [])])].filter(([, text]) => text),
  )
}

/** Returns the number of flows at each of these times, in seconds. */
async function learnAt(network, ...times) {
  const learner = new BaselineLearner()
  const counts = []
  for (const time of times) {
    applyEdit(network, planLearning(await load(network), learner, 1000 * time))
    counts.push(countFlows(network))
  }
  return counts
}

describe('learning', () => {
  it('takes two minutes, and needs a flow that works', async () => {
    expect(await learnAt(connect(), 0, 119, 120)).toEqual([0, 0, 1])
    expect(await learnAt(block(connect()), 0, 120)).toEqual([0, 0])
  })

  it('forgets an unused flow only while it could work', async () => {
    const createUnused = async () => (await connect().learn()).drop('socket', () => true)
    const seconds = readLimit('MAX_IDLE_MS') / 1000
    expect(await learnAt(await createUnused(), 0, seconds - 1, seconds)).toEqual([1, 1, 0])
    expect(await learnAt(block(await createUnused()), 0, 600, 86_400)).toEqual([1, 1, 1])
  })

  it('takes a high port only if something listens on it', async () => {
    const create = () => putSocket(connect(leafSpine(), 51_234), 'server02', 'complete')
    expect(countFlows(await create().learn())).toBe(0)
    expect(countFlows(await putSocket(create(), 'server02', 'listen', '0.0.0.0', 51_234).learn())).toBe(1)
  })

  it('leaves out containers, pods and Kubernetes services', async () => {
    const network = leafSpine()
    const mac = '02:42:00:00:00:02'
    network.link('server01', 'docker0', { type: 'bridge' })
    network.link('server01', 'veth1', { type: 'veth', master: 'docker0' })
    network.link('server01', 'cali1', { type: 'veth' })
    network
      .address('server01', 'docker0', '172.18.0.1/16')
      .route('server01', '10.244.0.7/32', ['cali1'], { protocol: 'boot' })
    network.neighbor('server01', 'cali1', '10.244.0.7', mac)
    putChain(network, 'server01', 'output', [`ip daddr 10.96.0.20 dnat ip to ${DATABASE}`], 'nat')
    for (const ip of ['172.18.0.2', '10.244.0.7', '10.96.0.20', DATABASE]) connect(network, 5432, ip)
    expect(await listFlows(await network.learn())).toEqual([`${NAME} delivered: null`])
  })

  it('ignores invalid rows', async () => {
    const network = leafSpine()
    for (const [port, ip] of [
      [0, DATABASE],
      ['x', DATABASE],
      [80, 'a b'],
      [80, 'fd00::1'],
      [80, '127.0.0.1'],
    ])
      connect(network, port, ip)
    expect(countFlows(await network.learn())).toBe(0)
  })

  it('prints the flows as intent', async () => {
    const { rules } = await ask(await connect().learn(), 'learned-intent')
    expect(rules.at(-1)).toMatchObject({
      from: ['server01'],
      reach: [DATABASE],
      protocol: 'tcp',
      port: ['5432'],
    })
  })

  it('says when a summary is full', async () => {
    const network = await putSocket(connect(), 'server01', 'truncated').learn()
    expect(JSON.stringify(await ask(network, 'flows'))).toContain('the socket summary of server01 is full')
  })
})

describe('a loss', () => {
  it('pages with the flow and the rule', async () => {
    const pipeline = await watchFlows(await connect().learn())
    expect((await pipeline.report(block(connect())).run(6)).pages).toEqual([
      'CRITICAL server01 to server02 (tcp/5432) is dropped on leaf02 by rule tcp dport 5432 drop',
    ])
  })

  it('is notified again if the same rule takes another flow', async () => {
    const allow = (ports) =>
      filter(connect(connect(), 443), `tcp dport { ${ports} } accept`, 'ip protocol tcp ct state new drop')
    const pipeline = await watchFlows(await allow('22, 443, 5432').learn())
    await pipeline.report(allow('22, 443')).run(30)
    await pipeline.report(allow('22, 23')).run(10)
    expect(pipeline.alerts).toMatchObject([{ notification: { update: `now also drops ${DATABASE}:443` } }])
    const [{ flows, grewAt }] = pipeline.recorder.getState().outages.values()
    expect(flows).toEqual([{ names: [NAME] }, { names: [`${DATABASE}:443`], start: grewAt }])
  })

  it.each([
    ['a filter', (network) => filter(network, `ip daddr ${DATABASE} drop`)],
    [
      'a route',
      (network) =>
        network.drop('route', ({ hostname, row }) => hostname === 'leaf01' && row.prefix === '10.1.2.0/24'),
    ],
  ])('shares its page with the pings that %s loses', async (_, change) => {
    const pipeline = await watchFlows(await connect().learn())
    expect((await pipeline.report(change(connect())).run(30)).pages).toHaveLength(1)
    expect([...pipeline.recorder.getState().outages.values()]).toMatchObject([{ flows: [{ names: [NAME] }] }])
  })

  it.each([
    [
      'a pair',
      (network, ips) =>
        filter(
          network,
          `ip daddr ${DATABASE} ip saddr { ${ips} } icmp type echo-request accept`,
          `ip daddr ${DATABASE} icmp type echo-request drop`,
        ),
      '10.0.0.0/24',
      '10.9.9.9',
    ],
    [
      'a flow',
      (network, ports) =>
        filter(network, `tcp dport { ${ports} } accept`, 'ip protocol tcp ct state new drop'),
      '443',
      '22',
    ],
  ])('is new to a comparison if it grows by %s', async (_, allow, before, after) => {
    const create = async (allowed) => allow(await connect(connect(), 443).learn(), allowed)
    const compare = async (a, b) => compareNetworks(await create(a), await create(b))
    expect(await compare(before, before)).toEqual(['still failing'])
    expect(await compare(before, after)).toEqual(['new'])
    expect(await compare(after, before)).toEqual(['still failing'])
  })

  it('has not healed if another fault hides it', async () => {
    const learn = () => connect().learn()
    const hidden = putChain(block(await learn()), 'leaf01', 'forward', ['tcp dport 5432 drop'])
    expect(await compareNetworks(block(await learn()), hidden)).toEqual(['new'])
    expect(await compareNetworks(block(await learn()), await learn())).toEqual(['healed'])
  })

  it('is listed with its reason and its path', async () => {
    const text = await ask(block(await connect().learn()), 'flows', [], { json: false })
    expect(text).toMatch(/Reason +Path\n.*\n.* dropped .*tcp dport 5432 drop.* server01 > leaf01/)
  })

  it('can be accepted', async () => {
    const network = block(await connect().learn())
    expect((await ask(network, 'check-reachability')).verdict).toBe('failed')
    applyEdit(network, planAcceptance(await load(network), () => true, []).edit)
    expect((await ask(network, 'check-reachability')).verdict).toBe('passed')
  })

  it('counts behind a published port, unless that has gone with its container', async () => {
    const publish = (network, port) =>
      putChain(network, 'server02', 'prerouting', [`tcp dport ${port} dnat ip to ${DATABASE}:15432`], 'nat')
    const close = (network) => putChain(network, 'server02', 'input', ['ip protocol tcp drop'])
    const network = await publish(putSocket(connect(), 'server02', 'complete'), 5432).learn()
    expect(await listFlows(network)).toEqual([`${NAME} delivered: null`])
    expect((await listFlows(close(network)))[0]).toMatch(/ dropped: /)
    expect(
      (
        await listFlows(
          close(
            publish(
              network.drop('ruleset', () => true),
              80,
            ),
          ),
        )
      )[0],
    ).toMatch(/ not listening: /)
  })

  it('is none if the server stops', async () => {
    const network = await putSocket(
      putSocket(connect(), 'server02', 'complete'),
      'server02',
      'listen',
      '0.0.0.0',
      5432,
    ).learn()
    expect(await listFlows(network)).toEqual([`${NAME} delivered: null`])
    network.drop('socket', ({ row }) => row.kind === 'listen')
    expect((await listFlows(network))[0]).toMatch(/ not listening: not the network/)
    expect((await ask(network, 'check-reachability')).verdict).toBe('passed')
  })

  it.for([
    ['::', 'not listening'],
    [null, 'delivered'],
  ])('tells an IPv4 flow to a listener on :: with the peer %s: %s', async ([peer, state]) => {
    const network = await putSocket(connect(), 'server02', 'complete').learn()
    putSocket(network, 'server02', 'listen', '::', 5432, peer)
    expect(await listFlows(network)).toEqual([expect.stringContaining(`${NAME} ${state}: `)])
  })

  it('counts behind a node port, whose pod has no agent', async () => {
    const network = putSocket(connect(), 'server02', 'complete')
    const podMac = '02:42:00:00:00:07'
    network.link('server02', 'cni0', { type: 'bridge' })
    network.link('server02', 'veth7', { type: 'veth', master: 'cni0' })
    network.address('server02', 'cni0', '10.244.0.1/24').neighbor('server02', 'cni0', '10.244.0.7', podMac)
    network.learned('server02', podMac, 'veth7', { bridge: 'cni0', vlan: null })
    putChain(network, 'server02', 'prerouting', ['tcp dport 5432 dnat ip to 10.244.0.7:8080'], 'nat')
    expect(countFlows(await network.learn())).toBe(1)
    expect((await listFlows(network))[0]).toMatch(/ (delivered|unverified): /)
    expect((await listFlows(putChain(network, 'server02', 'forward', ['drop'])))[0]).toMatch(/ dropped: /)
  })

  it('is the loss of the port of a server without an agent', async () => {
    const network = await connect(await createEdgeNetwork().learn(), 5432, DB.ip).learn()
    network.change('leaf02', 'swp7', { state: 'down' })
    expect((await listFlows(network))[0]).toMatch(/ dropped: leaf02 swp7, the port of its server, is down/)
    expect((await ask(network, 'check-reachability')).verdict).toBe('failed')
  })
})

describe('clients from outside', () => {
  const publish = (network, port) =>
    putChain(
      network,
      'leaf02',
      'prerouting',
      [`ip daddr 203.0.113.2 tcp dport ${port} dnat ip to ${DATABASE}`],
      'nat',
    )
  const create = async () =>
    putSocket(await publish(createEdgeNetwork(), 443).learn(), 'server02', 'outside', DATABASE, 443).learn()
  const judge = async (network) => (await ask(network, 'check-reachability', [], { tests: '7' })).verdict

  it.each([
    [['ip saddr 192.0.43.8 tcp dport 443 drop'], 'passed'],
    [['ip saddr 128.0.0.0/1 tcp dport 443 drop'], 'passed'],
    [['ip saddr 198.51.100.0/24 accept', 'tcp dport 443 drop'], 'passed'],
    [['ip saddr 10.0.0.0/8 accept', 'tcp dport 443 drop'], 'failed'],
    [['tcp sport 443 drop'], 'failed'],
  ])('behind %j: %s', async (rules, verdict) =>
    expect(await judge(filter(await create(), ...rules))).toBe(verdict),
  )

  it('are not forgotten while cut, although another node has seen them', async () => {
    const network = filter(await create(), 'tcp dport 443 drop')
    applyEdit(network, Baseline.of(network.baseline).planRename('server02', 'server01'))
    await learnAt(network, 0, 600)
    expect(await judge(network)).toBe('failed')
  })

  it('stay allowed, however many are banned or listed', async () => {
    const count = readLimit('MAX_BOUND_SAMPLES') + 1
    const list = (lead, verdict) =>
      listNumbers(count).map((n) => `ip saddr ${lead}.${2 * n} tcp dport 443 ${verdict}`)
    const rules = [...list('192.0.2', 'drop'), ...list('198.51.100', 'accept'), 'tcp dport 443 drop']
    expect(await judge(filter(await create(), ...rules))).toBe('passed')
  })

  it('are cut off with the port forwarding', async () =>
    expect(
      await judge(
        publish(
          (await create()).drop('ruleset', () => true),
          444,
        ),
      ),
    ).toBe('failed'))
})

describe('impact', () => {
  const findFlows = async (network, hostname) =>
    (await ask(network, 'impact', [], {}, hostname)).impact.filter(({ code }) => code === 'flow')

  it.each(['leaf01', 'leaf02', 'server02'])('of %s names the flow', async (hostname) =>
    expect(await findFlows(await connect().learn(), hostname)).toMatchObject([
      { result: 'cut', flows: [NAME], reason: expect.stringContaining('server01 to server02 (tcp/5432)') },
    ]),
  )

  it('of a spine does so only if the other one drops the port', async () => {
    const network = await connect().learn()
    expect(await findFlows(network, 'spine01')).toEqual([])
    putChain(network, 'spine02', 'forward', ['tcp dport 5432 drop'])
    expect(await findFlows(network, 'spine01')).toMatchObject([{ result: 'cut' }])
  })
})
