import { execFileSync, spawn } from 'node:child_process'
import { chmodSync, copyFileSync, mkdirSync, realpathSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { spawnCommand } from '../../lab/cluster/run-cli.ts'
import { ensureComposeV2 } from '../../lab/containers/compose-v2.ts'
import { findEngineBlocker } from '../../lab/containers/engine.ts'
import { ensureImageBase } from '../../lab/containers/image-base.ts'
import { logIn, openBrowser, openPage } from '../../lab/util/browser.ts'
import { endChild } from '../../lab/util/child.ts'
import { skip } from '../setup/skip.ts'
import {
  CONTAINER_FILES,
  ContainerLab,
  expectSuccess,
  printContainerLogsOnFailure,
} from '../support/containers.ts'
import { ensureBirdCommand } from '../support/routing-lan.ts'
import { until } from '../support/until.ts'

const ROOT = join(import.meta.dirname, '../..')
const BUILD_ARGS = {
  BASE_IMAGE: 'localhost/base',
  BUILDER_IMAGE: 'localhost/builder',
  EXTRA_PACKAGES: 'lldpd',
}
const PASSWORD = 'Chosen-by-the-user-7'

const blocker = findEngineBlocker()
let lab: ContainerLab

const readOutput = (program, ...args) => execFileSync(program, args, { encoding: 'utf8' }).trim()

function compose(...args) {
  const argv = [ensureComposeV2(), '--project-name=netq', `--file=${ROOT}/compose.yml`, ...args]
  return expectSuccess(spawnCommand(argv, { ...lab.hosts[0].engine.environment, ...BUILD_ARGS }).done)
}

/** The engine has no network, so this machine's Node, npm and npm cache stand in for the `node` image. */
async function importImages({ engine }) {
  execFileSync(process.execPath, ['scripts/deb.ts', '--downloads'])
  await engine.importImage(ensureImageBase('debian-12-setup'), BUILD_ARGS.BASE_IMAGE)
  const context = join(lab.directory, 'builder')
  mkdirSync(context)
  const npm = dirname(dirname(realpathSync(readOutput('which', 'npm'))))
  const cache = join(readOutput('npm', 'config', 'get', 'cache'), '_cacache')
  execFileSync('cp', ['-rL', process.execPath, npm, cache, context])
  const registry = readOutput('npm', 'config', 'get', 'registry')
  writeFileSync(
    join(context, 'Dockerfile'),
    `FROM ${BUILD_ARGS.BASE_IMAGE}\nCOPY . /opt/tools\nRUN ln -s /opt/tools/node /usr/bin/ && ln -s /opt/tools/npm/bin/npm-cli.js /usr/bin/npm
ENV npm_config_cache=/opt/tools npm_config_offline=true npm_config_registry=${registry}\n`,
  )
  await expectSuccess(engine.docker('build', `--tag=${BUILD_ARGS.BUILDER_IMAGE}`, context))
}

if (blocker !== undefined) it('docker compose up in a clone', () => skip(blocker))
else defineTests()

function defineTests() {
  beforeAll(async () => {
    lab = new ContainerLab(1)
    lab.network.create()
    await lab.hosts[0].engine.start()
    await importImages(lab.hosts[0])
    await compose('up', '--detach', '--wait')
  }, 1_800_000)
  afterAll(() => lab?.remove())
  printContainerLogsOnFailure(() => lab)

  it('the password in the log works once, and the chosen one outlives the container', async () => {
    const [server] = lab.hosts
    const [, oneTime] = /one-time password (\w+)/.exec(await server.readLogs())
    const browser = await openBrowser(join(lab.directory, 'browser'), lab.network.inside('10.0.0.30'))
    onTestFinished(() => browser.close())
    const { page } = await openPage(browser, `https://${server.address}:9443`)
    await logIn(page, 'admin', oneTime)
    for (const [prompt, answer] of [
      [/^Current password/, oneTime],
      [/^New password/, PASSWORD],
      [/^Retype/, PASSWORD],
    ]) {
      await page.getByLabel(prompt).fill(answer)
      await page.keyboard.press('Enter')
    }
    await page.getByRole('link', { name: 'Set up netq' }).waitFor()
    await compose('down')
    await compose('up', '--detach', '--wait')
    await until('the login works', async () => (await lab.logIn(server.address, 'admin', PASSWORD)) === 200)
    expect(await lab.logIn(server.address, 'admin', oneTime)).toBe(403)
    expect(await server.readLogs()).not.toContain('one-time')
  }, 400_000)

  it("an agent container enrolls, and sees the host's FRR, BIRD and lldpd", async () => {
    const [server] = lab.hosts
    expect((await server.tryRun('netq setup node')).err).toContain('netq setup node address <ip>')
    const [token] = /enrol_\S+/.exec(await server.run(`netq setup address ${server.address} yes`))
    const run = join(lab.directory, 'run')
    for (const name of ['frr', 'bird']) mkdirSync(join(run, name), { recursive: true })
    // lldpd starts to send once lldpcli has configured it, whose own user cannot enter this directory.
    copyFileSync('/usr/sbin/lldpcli', join(run, 'lldpcli'))
    chmodSync(join(run, 'lldpcli'), 0o700)
    const [enter, ...inside] = lab.network.inside(server.address)
    execFileSync(enter, [
      ...inside,
      'sh',
      '-c',
      'ip link add swp1 up type veth peer name swp2 && ip link set swp2 up',
    ])
    writeFileSync(join(run, 'bgpd.conf'), 'router bgp 65001\n neighbor 10.0.0.30 remote-as 65002\n')
    writeFileSync(
      join(run, 'bird.conf'),
      'router id 10.0.0.5; protocol bgp p { local port 1179 as 65001; neighbor 10.0.0.31 as 65003; passive; ipv4 { import all; export none; }; }',
    )
    for (const command of [
      `/usr/lib/frr/bgpd -S -Z -P 0 -f ${run}/bgpd.conf -i ${run}/frr/bgpd.pid --vty_socket ${run}/frr`,
      `${ensureBirdCommand('bird2')} -f -c ${run}/bird.conf -s ${run}/bird/bird.ctl`,
      `env RES_OPTIONS=attempts:0 lldpd -d -L ${run}/lldpcli -I swp1,swp2 -u ${run}/lldpd.socket`,
    ]) {
      const child = spawn(enter, [...inside, ...command.split(' ')], { stdio: 'ignore' })
      onTestFinished(() => endChild(child, () => child.kill('SIGTERM')))
    }
    const args = Object.entries({ ...BUILD_ARGS, PACKAGES: 'source' }).map(
      (pair) => `--build-arg=${pair.join('=')}`,
    )
    const file = `--file=${CONTAINER_FILES}/image/Containerfile`
    await expectSuccess(
      server.engine.docker('build', file, '--target=agent', '--tag=netq-agent', ...args, ROOT),
    )
    const shown = await server.run(`netq config ts show server ${server.address}`)
    const [, fingerprint] = /^Fingerprint:? +(\S+)/m.exec(shown)
    const options = `--detach --network=host --cap-add=NET_ADMIN --volume=${run}:/host/run:ro --env=NETQ_SERVERS=${server.address} --env=NETQ_ENROLLMENT_TOKEN=${token} --env=NETQ_FINGERPRINTS=${fingerprint}`
    await expectSuccess(server.engine.docker('run', ...options.split(' '), 'netq-agent'))
    await server.waitForOutput('netq show bgp', /65002.*65003|65003.*65002/s, 120_000)
    await server.waitForOutput('netq show lldp', /swp1 .* swp2/, 120_000)
    const services = await server.run('netq show services 2>&1')
    expect(services).not.toMatch(/bgpd/)
    expect(services.match(/UNREADABLE.*/g)).toEqual([expect.stringContaining('an agent in a container')])
  }, 900_000)
}
