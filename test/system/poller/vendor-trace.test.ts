import { writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { addPort, HOST, withNodeAgent } from '../../../bench/node-agent.ts'
import { findNetworkBlocker } from '../../../lab/cluster/netns.ts'
import { EapiReplay } from '../../../lab/replay/eapi-replay.ts'
import { REPLAY_LOGIN } from '../../../lab/replay/replay.ts'
import { SshReplay } from '../../../lab/replay/ssh-replay.ts'
import { DeviceSite } from '../../../lab/snmp/device-site.ts'
import { skip } from '../../setup/skip.ts'
import { createOutputWaiter } from '../../support/output-waiter.ts'
import { buildEosSwitch, buildJunosSwitch, buildNxosSwitch, toMac } from '../../support/routed-switches.ts'
import { until } from '../../support/until.ts'

test('a trace runs from a live agent through three makes, two of them behind a jump host', {
  timeout: 240_000,
}, async () => {
  const blocker = findNetworkBlocker()
  if (blocker !== undefined) skip(blocker)
  const site = new DeviceSite(`nqt-${process.env.NETQ_TEST_RUN}-vt-`, [{}, {}])
  const [host, remote] = site.devices
  const { root } = site.server.paths
  onTestFinished(() => site.remove())
  await site.start()
  const namespace = basename(site.network.namespacePath(remote.address))
  const eos = new EapiReplay(buildEosSwitch(), { namespace, address: remote.address })
  eos.privileged.add('show running-config')
  eos.enableSecret = 's3cond-secret'
  // These listen on the loopback address of the jump host, which the server cannot reach itself.
  const nxos = new SshReplay(buildNxosSwitch(), { namespace })
  const junos = new SshReplay(buildJunosSwitch(), { namespace })
  const jump = new SshReplay(
    { os: 'linux', transport: 'ssh', commands: {} },
    { namespace, address: remote.address, settings: ['DisableForwarding no', 'PasswordAuthentication no'] },
  )
  for (const replay of [eos, nxos, junos, jump]) {
    onTestFinished(() => replay.remove())
    await replay.start()
  }
  const waitFor = createOutputWaiter(site.netq)
  const key = join(root, 'key')
  const inventory = join(root, 'hosts.ini')
  const through = `${remote.address}:${jump.port}`
  writeFileSync(key, jump.keyLogin.key, { mode: 0o600 })
  writeFileSync(
    inventory,
    `eos1 ansible_host=${remote.address} ansible_network_os=eos ansible_httpapi_port=${eos.port} ansible_port=2222
[remote]
nxos1:${nxos.port} ansible_network_os=nxos
junos1 ansible_port=${junos.port} ansible_network_os=junos
[remote:vars]
ansible_host=127.0.0.1
ansible_ssh_common_args='-o ProxyJump=netq@${through}'
`,
  )
  const addCredential = `add credential fabric password enable ${eos.enableSecret} user netq ${REPLAY_LOGIN.password}`
  await waitFor(addCredential, /Added/)
  await waitFor(`add credential bastion ssh-key user other file ${key}`, /Added/)
  const add = `add devices inventory ${inventory} credential fabric jump-credential bastion yes`
  await waitFor(add, /ansible_port is ignored for eos1(.*unchanged \w+ at){3}/s)
  await waitFor(`add devices inventory ${inventory} credential fabric dry-run`, /(.*unchanged \w+ at){3}/s)
  await waitFor('del credential bastion', /junos1.*nxos1/)

  const inside = site.network.inside(host.address)
  const ip = await addPort(inside, '10.1.0.1/24', 'eth9')
  await ip([
    `link set eth9 address ${toMac('10.1.0.1')}`,
    'route add 10.4.0.0/24 via 10.1.0.2',
    `neighbor add 10.1.0.2 lladdr ${toMac('10.1.0.2')} dev eth9`,
  ])
  await withNodeAgent(inside, root, [site.server.address], async () => {
    const waitForTrace = (verdict: string, hostnames: string[]) =>
      until(
        `the trace is ${verdict}`,
        async () => {
          const { out } = await site.netq('trace', '10.4.0.1', 'from', HOST, 'json')
          expect(JSON.parse(out).paths, out).toMatchObject([
            { verdict, hops: hostnames.map((hostname) => ({ hostname })) },
          ])
          return true
        },
        120_000,
      )
    await waitForTrace('delivered', [HOST, 'eos1', 'nxos1', 'junos1'])
    await waitFor('eos1 query SELECT\t*\tFROM\tconfig', /ip routing/)

    await jump.replaceIdentity()
    const { logins } = jump
    await waitFor(addCredential, /Replaced/)
    await waitFor('nxos1 show devices', /login refused.*jump host .*netq accept jump-host/)
    expect(jump.logins).toBe(logins)
    for (const [command, output] of Object.entries(buildNxosSwitch('10.4.0.0/24').commands))
      nxos.setOutput(command, output)
    await waitFor(`accept jump-host ${through} ${jump.fingerprint}`, /Pinned/)
    await waitFor('nxos1 show ip routes', /blackhole/i)
    // A drop counts once the switch before it has been read again, which this starts.
    await waitFor(addCredential, /Replaced/)
    await waitForTrace('dropped', [HOST, 'eos1', 'nxos1'])
    await waitFor('junos1 show devices', / ok /)
    expect(jump.logins).toBe(logins + 1)
  })
  writeFileSync(inventory, (await site.netq('export')).out)
  await waitFor('export', /jump_credential: bastion\s+jump_fingerprint: SHA256/)
  await waitFor(`apply ${inventory} dry-run`, /No changes|Nothing to change|already/i)
})
