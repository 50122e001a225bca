import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { chmodSync, chownSync, copyFileSync, mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { parse } from 'yaml'
import { findEngineBlocker } from '../../lab/containers/engine.ts'
import { ensureKubernetesProgram } from '../../lab/kubernetes/programs.ts'
import { endChild } from '../../lab/util/child.ts'
import { skip } from '../setup/skip.ts'
import { Container, ContainerLab, expectSuccess, printContainerLogsOnFailure } from '../support/containers.ts'
import { CHART } from '../support/helm.ts'
import { ensureBirdCommand } from '../support/routing-lan.ts'
import { until } from '../support/until.ts'

const DAEMON_DIRECTORIES = ['frr', 'bird', 'calico']
/** Stands in for the daemons' own users. */
const DAEMON_UID = 4711
const REPORT_TIMEOUT_MS = 120_000

const blocker = findEngineBlocker()
/** A fake of the container runtime's socket. */
const runtime = createServer()
let lab: ContainerLab
let agent: Container
let token = ''
let daemons: ChildProcess[] = []

const onNode = (path) => join(lab.directory, 'node', path)

/** A fake of the kubelet: runs the containers of the rendered pod in Docker, with their settings. */
async function startPod(fingerprint) {
  const [{ address, engine }] = lab.hosts
  const values = `--set=image=netq-agent,servers={${address}},fingerprints={${fingerprint}},tokenSecret=netq`
  const text = execFileSync(ensureKubernetesProgram('helm'), ['template', CHART, values], {
    encoding: 'utf8',
  })
  const { initContainers, containers, volumes } = parse(text).spec.template.spec
  for (const container of [...initContainers, ...containers]) {
    const { name, image, command = [], env = [], volumeMounts, securityContext } = container
    const toVolume = (mount) => {
      const { path } = volumes.find((volume) => volume.name === mount.name).hostPath
      return `--volume=${onNode(path)}:${mount.mountPath}:${mount.readOnly ? 'ro' : 'rw'}`
    }
    const options = [
      ...[`--name=${name}`, '--network=host', `--detach=${containers.includes(container)}`],
      `--user=${securityContext.runAsUser ?? 0}:${securityContext.runAsGroup ?? 0}`,
      `--read-only=${securityContext.readOnlyRootFilesystem === true}`,
      `--security-opt=no-new-privileges=${!securityContext.allowPrivilegeEscalation}`,
      ...securityContext.capabilities.drop.map((capability) => `--cap-drop=${capability}`),
      ...securityContext.capabilities.add.map((capability) => `--cap-add=${capability}`),
      ...env.map((variable) => `--env=${variable.name}=${variable.value ?? token}`),
      ...volumeMounts.map(toVolume),
      ...command.slice(0, 1).map((program) => `--entrypoint=${program}`),
    ]
    await expectSuccess(engine.docker('run', ...options, image, ...command.slice(1)))
  }
}

async function deletePod() {
  await expectSuccess(agent.engine.docker('stop', 'agent', 'links'))
  for (const name of ['agent', 'links'])
    expect(await new Container(agent.engine, name).inspect('.State.ExitCode')).toBe('0')
  await expectSuccess(agent.engine.docker('rm', 'agent', 'links', 'first-links'))
}

/** Starts the daemons in new directories, with numbers and ports that tell this start from the others. */
function startDaemons(start) {
  const run = onNode('run')
  for (const name of DAEMON_DIRECTORIES) {
    rmSync(join(run, name), { recursive: true, force: true })
    mkdirSync(join(run, name), { mode: 0o750 })
    chownSync(join(run, name), DAEMON_UID, DAEMON_UID)
  }
  writeFileSync(join(run, 'bgpd.conf'), `router bgp 65001\n neighbor 10.0.0.30 remote-as 651${start}0\n`)
  const birds = ['bird', 'calico'].map((name, index) => {
    const session = `local port 117${index} as 65001; neighbor 10.0.0.3${index + 1} as 651${start}${index + 1}`
    const config = `router id 10.0.0.5; protocol bgp p${index} { ${session}; passive; ipv4 { import all; export none; }; }`
    writeFileSync(join(run, `${name}.conf`), config)
    return `${ensureBirdCommand('bird2')} -f -c ${run}/${name}.conf -s ${run}/${name}/bird.ctl`
  })
  const [enter, ...inside] = lab.network.inside(lab.hosts[0].address)
  const cable = `ip link add a${start} up type veth peer name b${start} && ip link set b${start} up`
  execFileSync(enter, [...inside, 'sh', '-c', cable])
  daemons = [
    `/usr/lib/frr/bgpd -S -Z -P 0 -f ${run}/bgpd.conf -i ${run}/frr/bgpd.pid --vty_socket ${run}/frr`,
    ...birds,
    `env RES_OPTIONS=attempts:0 lldpd -d -L ${run}/lldpcli -I a${start},b${start} -u ${run}/lldpd.socket`,
  ].map((command) => spawn(enter, [...inside, ...command.split(' ')], { stdio: 'ignore' }))
}

const stopDaemons = () => Promise.all(daemons.map((child) => endChild(child, () => child.kill('SIGTERM'))))

async function waitForReports(start) {
  const [server] = lab.hosts
  for (const daemon of DAEMON_DIRECTORIES.keys())
    await server.waitForOutput('netq show bgp', new RegExp(`651${start}${daemon}`), REPORT_TIMEOUT_MS)
  await server.waitForOutput('netq show lldp', new RegExp(`a${start} .* b${start}`), REPORT_TIMEOUT_MS)
}

const listSockets = async () => (await agent.run('find /host -type s | sort')).split('\n').filter(Boolean)

if (blocker !== undefined) it("the chart's pod", () => skip(blocker))
else defineTests()

function defineTests() {
  beforeAll(async () => {
    lab = new ContainerLab(1)
    await lab.start({ system: 'debian-12-setup' })
    const [server] = lab.hosts
    agent = new Container(server.engine, 'agent')
    server.variables.NETQ_SERVERS = ''
    await server.compose('up', '--detach')
    await server.waitForOutput('netq-health && echo ready', /^ready$/m, REPORT_TIMEOUT_MS)
    token = /enrol_\S+/.exec(await server.run('netq add enrollment-token kubernetes'))[0]
    mkdirSync(onNode('run/containerd'), { recursive: true })
    await once(runtime.listen(onNode('run/containerd/containerd.sock')), 'listening')
    // lldpd starts to send once lldpcli has configured it, whose own user cannot enter this directory.
    copyFileSync('/usr/sbin/lldpcli', onNode('run/lldpcli'))
    chmodSync(onNode('run/lldpcli'), 0o700)
    mkdirSync(onNode('run/netq-sockets'))
  }, 900_000)
  afterAll(async () => {
    runtime.close()
    await stopDaemons()
    await lab?.remove()
  })
  printContainerLogsOnFailure(() => lab)

  it('does not report to a server with another fingerprint', async () => {
    await startPod(Array(32).fill('AB').join(':'))
    await agent.waitForOutput('netq config show server', /certificate mismatch/, REPORT_TIMEOUT_MS)
    expect((await lab.hosts[0].tryRun('netq show agents')).out).not.toContain('Fresh')
    await deletePod()
  }, 300_000)

  it('reads FRR, BIRD, Calico and lldpd that start after it', async () => {
    const [server] = lab.hosts
    const details = await server.run(`netq config ts show server ${server.address}`)
    await startPod(/^Fingerprint\W+(\S+)/m.exec(details)[1])
    await server.waitForOutput('netq show agents', /Fresh/, REPORT_TIMEOUT_MS)
    startDaemons(1)
    await waitForReports(1)
    await agent.waitForOutput('netq-health && netq show agents', /Fresh/, REPORT_TIMEOUT_MS)
  }, 600_000)

  it("has the daemons' sockets and no other, wherever a symbolic link points", async () => {
    symlinkSync('../containerd/containerd.sock', onNode('run/bird/runtime.ctl'))
    symlinkSync('../containerd', onNode('run/frr/runtime'))
    mkdirSync(onNode('run/frr/red'))
    await agent.waitForOutput('ls /host/run/frr', /red/)
    expect(await agent.run('find /host -name "runtime*" -o -name "containerd*"')).toBe('')
    expect(await listSockets()).toEqual(
      ['bird/bird.ctl', 'calico/bird.ctl', 'frr/bgpd.vty', 'lldpd.socket'].map((path) => `/host/run/${path}`),
    )
  })

  it("gives a shell in the link container no access to the node's /run", async () => {
    const exec = (...argv) => agent.engine.docker('exec', 'links', ...argv)
    const run = '/var/lib/netq-links/run'
    const socket = 'containerd/containerd.sock'
    await expectSuccess(agent.engine.docker('exec', '--user=0', 'links', 'test', '-S', `${run}/${socket}`))
    expect((await exec('grep', 'CapEff', '/proc/self/status')).out).toMatch(/\s0+$/m)
    const { out, err } = await exec('sh', '-c', `ls -d ${run}/${socket} /proc/[0-9]*/cwd/${socket}`)
    expect([out, err]).toEqual(['', expect.stringContaining(`${run}/${socket}': Permission denied`)])
    expect((await exec('find', '/', '-xdev', '-type', 'f', '-perm', '/6000')).out).toBe('/usr/bin/sudo\n')
    for (const command of [['true'], ['/usr/local/bin/netq-link-sockets', 'once', 'more']])
      expect((await exec('sudo', '--non-interactive', ...command)).err).toContain('a password is required')
  })

  it('reads them again after they have restarted in new directories', async () => {
    await stopDaemons()
    startDaemons(2)
    await waitForReports(2)
  }, 600_000)

  it('drops the links of daemons that are gone, and stops cleanly', async () => {
    await stopDaemons()
    for (const name of DAEMON_DIRECTORIES) rmSync(onNode(`run/${name}`), { recursive: true })
    await until('no socket is left', async () => (await listSockets()).length === 0)
    await deletePod()
  }, 120_000)
}
