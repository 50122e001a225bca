import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { buildCommit } from '../../lab/cluster/commit-build.ts'
import { ensureBaseImage, findMachineBlocker } from '../../lab/machines/base-image.ts'
import { VERSION } from '../../src/base/version.ts'
import { skip } from '../setup/skip.ts'
import { MachineCluster, SERVERS } from '../support/machine-cluster.ts'
import { saveLogsOnFailure } from '../support/machines.ts'
import { LAST_RELEASE } from '../support/release.ts'
import { until } from '../support/until.ts'
import { enrollByToken, hardenLastRelease, spoolInterface } from '../support/upgrade.ts'

const ROOT = join(import.meta.dirname, '../..')
const HOSTS = [...SERVERS, 'switch']
const PREVIOUS = { netq_version: LAST_RELEASE.version }
const STOPPED = { netq_stopped_upgrade: true }
const RUN_TIMEOUT_MS = 600_000
/** The machines reach no mirror. */
const INVENTORY = `
[netq_servers]
ts01 ansible_host=10.0.0.5
ts02 ansible_host=10.0.0.6
ts03 netq_address=10.0.0.7

[netq_nodes]
switch

[all:vars]
ansible_user=cumulus
ansible_pipelining=true
ansible_ssh_common_args=-o StrictHostKeyChecking=accept-new
netq_administrators=["cumulus"]
netq_update_cache=false
`

const TITLE = 'the Ansible role, over SSH'
const skipReason = findMachineBlocker()
if (skipReason !== undefined) it(TITLE, () => skip(skipReason))
else describe(TITLE, { timeout: 2 * RUN_TIMEOUT_MS }, defineTests)

function defineTests(): void {
  let directory: string
  let cluster: MachineCluster
  const on = (name: string) => cluster.set.getMachine(name)
  /** The switch is also the control node, and has a partial checkout. */
  const inCheckout = (path: string) => join(on('switch').root, 'srv/netq', path)

  /** Runs the playbook, and returns its output with the number of changed tasks of each host. */
  async function play(variables = {}, { inventory = INVENTORY, options = '' } = {}) {
    writeFileSync(inCheckout('inventory'), inventory)
    writeFileSync(inCheckout('variables.json'), JSON.stringify(variables))
    const command = `ansible-playbook -i inventory -e @variables.json ${options} packaging/ansible/site.yml`
    // The run outlasts the timeout of one command.
    const script = `cd /srv/netq && ${command} > output 2>&1; echo $? > status`
    for (const file of ['status', 'output']) rmSync(inCheckout(file), { force: true })
    await on('switch').system('systemd-run', '--setenv=LANG=C.UTF-8', '--uid=root', 'sh', '-c', script)
    const read = (file: string) => readFileSync(inCheckout(file), 'utf8')
    await until('the playbook has ended', () => read('status') !== '', RUN_TIMEOUT_MS)
    const output = read('output')
    const recap = [...output.matchAll(/^(\S+) +: ok=\d+ +changed=(\d+)/gm)]
    const changed = Object.fromEntries(recap.map(([, host, count]) => [host, Number(count)]))
    return { output, changed, hasFailed: read('status') !== '0\n' }
  }

  async function expectSuccess(...args: Parameters<typeof play>) {
    const run = await play(...args)
    expect(run.hasFailed, run.output).toBe(false)
    return run
  }

  async function expectNoChange(variables = {}) {
    const { changed, output } = await expectSuccess(variables)
    expect(changed, output).toEqual({ ts01: 0, ts02: 0, ts03: 0, switch: 0 })
  }

  async function expectRefusal(reason: RegExp, ...args: Parameters<typeof play>) {
    const { hasFailed, changed, output } = await play(...args)
    expect(output).toMatch(reason)
    expect(hasFailed).toBe(true)
    expect(Object.values(changed).filter(Boolean), output).toEqual([])
  }

  async function purge() {
    for (const machine of cluster.set.machines) {
      const packages = SERVERS.includes(machine.name) ? ['netq-ts', 'netq-agent'] : ['netq-agent']
      expect((await machine.system('apt-get', 'purge', '--yes', ...packages)).status).toBe(0)
    }
  }

  async function expectAgents(version: string) {
    const { agents } = JSON.parse(await cluster.run('ts01', 'netq show agents json'))
    expect(agents).toEqual(
      expect.arrayContaining(
        HOSTS.map((hostname) => expect.objectContaining({ hostname, version, status: 'Fresh' })),
      ),
    )
  }

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), 'm-'))
    const image = ensureBaseImage({ system: 'debian-12-ansible' })
    cluster = new MachineCluster(
      directory,
      { checkout: buildCommit(LAST_RELEASE.commit).checkout },
      { images: { server: image, node: image } },
    )
    cluster.set.create()
    await Promise.all(cluster.set.machines.map((machine) => machine.boot()))
    for (const path of ['package.json', 'packaging/ansible', 'dist/deb'])
      cpSync(join(ROOT, path), inCheckout(path), { recursive: true })
    cpSync(buildCommit(LAST_RELEASE.commit).packages, inCheckout('dist/deb'), { recursive: true })
    mkdirSync(join(on('switch').root, 'root/.ssh'), { recursive: true })
    await on('switch').system('ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-f', '/root/.ssh/id_ed25519')
    for (const { root } of cluster.set.machines) {
      mkdirSync(join(root, 'home/cumulus/.ssh'))
      const key = readFileSync(join(on('switch').root, 'root/.ssh/id_ed25519.pub'))
      writeFileSync(join(root, 'home/cumulus/.ssh/authorized_keys'), key)
    }
  }, 1_800_000)

  afterAll(async () => {
    await cluster?.remove()
    rmSync(directory, { recursive: true, force: true })
  })

  saveLogsOnFailure(() => cluster.set.machines)

  it('refuses two servers, a DNS name, a missing package and an unreachable server, and changes nothing', async () => {
    await expectRefusal(/has 2 hosts/, {}, { inventory: INVENTORY.replace(/^ts02.*/m, '') })
    await expectRefusal(/no IP address for ts03/, {}, { inventory: INVENTORY.replace(/ netq_address.*/, '') })
    await expectRefusal(/has no netq-agent_9\.9\.9_/, { netq_version: '9.9.9' })
    const inventory = INVENTORY.replace('ts02 ', 'ts02 ansible_port=1 ')
    await expectRefusal(/ts02 failed or is unreachable/, {}, { inventory })
  })

  it('installs the previous release and forms a cluster, and a second run changes nothing', async () => {
    await expectSuccess(PREVIOUS)
    expect(await cluster.findMaster()).toBe('ts01')
    await expectAgents(LAST_RELEASE.version)
    await cluster.run('ts01', 'netq config ts add server 10.0.0.6 10.0.0.5 10.0.0.7')
    await expectNoChange(PREVIOUS)
    expect(await cluster.findMaster()).toBe('ts02')
  })

  it('does not change the members of a cluster', async () => {
    const inventory = INVENTORY.replace('10.0.0.7', '10.0.0.8')
    await expectRefusal(/but the inventory lists 10.0.0.5 10.0.0.6 10.0.0.8/, PREVIOUS, { inventory })
  })

  it('does not upgrade a degraded cluster', async () => {
    await on('ts03').system('systemctl', 'stop', 'netq-appliance')
    await until(
      'it is degraded',
      async () => (await on('ts01').type('cumulus', 'netq config ts check')).status === 1,
    )
    await expectRefusal(
      /The cluster is not in order/,
      { netq_timeout_seconds: 2 },
      { options: '--limit ts01' },
    )
    await on('ts03').system('systemctl', 'start', 'netq-appliance')
  })

  it('does not upgrade a cluster that is not hardened, and names the host that prevents it', async () => {
    const { hasFailed, output } = await play()
    expect(output).toMatch(/would split the cluster.*cannot log in: switch.*netq_stopped_upgrade=true/s)
    expect(hasFailed).toBe(true)
    await expectAgents(LAST_RELEASE.version)
  })

  it('stops at the first server whose installation fails', async () => {
    mkdirSync(inCheckout('broken'))
    for (const file of readdirSync(inCheckout('dist/deb')))
      writeFileSync(inCheckout(`broken/${file}`), 'broken')
    const { changed, output } = await play({ netq_package_dir: '/srv/netq/broken' })
    expect(output).toMatch(/fatal: \[ts0.\].*apt-get/)
    expect(Object.values(changed).filter(Boolean), output).toHaveLength(1)
  })

  it('upgrades the replicas, the master and then the node, and loses nothing', async () => {
    cluster.load.start()
    await cluster.waitUntilHealthy()
    await enrollByToken(cluster.netqOn('ts01'), cluster.netqOn('switch'))
    await hardenLastRelease(cluster.netqOn('ts01'))
    expect((await expectSuccess({}, { options: '--check' })).changed).toEqual({
      ts01: 1,
      ts02: 1,
      ts03: 1,
      switch: 1,
    })
    const { output } = await expectSuccess()
    const tasks = output.split('\nTASK ').filter((task) => /^\[netq : (Run apt-get|Make a backup)/.test(task))
    const hosts = tasks.map((task) => task.match(/(?<=^changed: \[)\w+/gm)?.join()).filter(Boolean)
    // The first is the backup.
    expect(hosts).toEqual(['ts01', 'ts01', 'ts03', 'ts02', 'switch'])
    await expectNoChange()
    await expectAgents(VERSION)
    await cluster.expectNothingLost()
    await cluster.load.stop()
  })

  it('upgrades an unhardened cluster while it is stopped, and loses nothing', async () => {
    await purge()
    await expectSuccess(PREVIOUS)
    // The agents of the purged cluster have pinned its certificates.
    rmSync(join(directory, 'load'), { recursive: true, force: true })
    cluster.load.start()
    await cluster.waitUntilHealthy()
    await expectRefusal(/needs every server/, STOPPED, { options: '--limit ts01,ts02' })
    const { output } = await expectSuccess(STOPPED, { options: '--limit netq_servers' })
    expect(output).toContain('Agents that cannot log in: switch')
    expect(output).not.toContain('would split')
    await spoolInterface('spooled0', cluster.set.enterNetwork('switch'), (script) =>
      cluster.run('switch', `sudo ${script}`),
    )
    await expectSuccess(STOPPED)
    await expectAgents(VERSION)
    await cluster.waitForOutput('ts01', 'netq switch show interfaces changes', /spooled0/)
    await cluster.expectNothingLost()
    await cluster.load.stop()
  })

  it('installs this release with an enrollment token for the node', async () => {
    await purge()
    await expectSuccess({}, { options: '--limit netq_servers' })
    await cluster.run('ts01', 'netq set enrollment token')
    const [token] = /^enrol_\S+/m.exec(await cluster.run('ts01', 'netq add enrollment-token lab'))!
    expect((await play({}, { options: '--limit switch' })).output).toMatch(/has not approved it yet/)
    const { output } = await expectSuccess({ netq_enrollment_token: token }, { options: '-v --limit switch' })
    expect(output).not.toContain(token)
    await expectNoChange({ netq_enrollment_token: token })
    await expectAgents(VERSION)
  })
}
