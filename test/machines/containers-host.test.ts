import { mkdirSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { ensureComposeV2 } from '../../lab/containers/compose-v2.ts'
import { DOCKER_CLIENT, findEngineBlocker } from '../../lab/containers/engine.ts'
import { ensureBaseImage, findMachineBlocker } from '../../lab/machines/base-image.ts'
import { Machine } from '../../lab/machines/machine.ts'
import { VERSION } from '../../src/base/version.ts'
import { skip } from '../setup/skip.ts'
import {
  CONTAINER_FILES,
  type ContainerHost,
  ContainerLab,
  expectSuccess,
  printContainerLogsOnFailure,
} from '../support/containers.ts'
import { expectHealthy, expectTable, readGuideSections, runGuideStep } from '../support/ha-guide.ts'

const SECTIONS = [
  'Enabling HA Mode',
  'Checking HA Mode Status',
  // Before the restart, which would hand over: this section expects the first master.
  'Changing the Master Telemetry Server',
  'Restarting HA Mode Services',
]
const NEXT_VERSION = '99.0.0'

const TITLE = 'hosts with systemd and Compose v2, after install-host'
const skipReason = findEngineBlocker() ?? findMachineBlocker()
if (skipReason !== undefined) it(TITLE, () => skip(skipReason))
else describe(TITLE, defineTests)

/**
 * Boots a machine on the network of a host's engine. The engine runs beside the machine and not in it, so
 * docker.service is a stand-in, which writes the real engine's output to the journal.
 */
async function bootHost(
  lab: ContainerLab,
  { engine, address, variables }: ContainerHost,
  name: string,
): Promise<Machine> {
  const data = variables.NETQ_DATA!
  mkdirSync(data)
  const machine = new Machine({
    name,
    address,
    base: ensureBaseImage(),
    hosts: [{ name, address }],
    network: lab.network.namespacePath(address),
    folder: join(lab.directory, `${name}-machine`),
    binds: [
      ...[data, DOCKER_CLIENT, `${CONTAINER_FILES}:/opt/container`],
      ...[`${engine.socket}:/run/docker.sock`, `${engine.logFile}:/opt/engine.log`],
      `${ensureComposeV2()}:/usr/libexec/docker/cli-plugins/docker-compose`,
    ],
  })
  machine.create()
  await machine.boot()
  const unit = '[Service]\nExecStart=/usr/bin/tail --follow --lines=+1 /opt/engine.log\n'
  writeFileSync(join(machine.root, 'etc/systemd/system/docker.service'), unit)
  // The lab's base image has these services, which would take the published ports.
  const script = `systemctl disable --now redis-server redis-sentinel influxdb && systemctl daemon-reload &&
    systemctl reset-failed &&
    groupadd --non-unique --gid ${statSync(engine.socket).gid} docker && usermod --append --groups docker cumulus`
  await expectSuccess(machine.system('sh', '-c', script))
  return machine
}

function defineTests(): void {
  let lab: ContainerLab
  const machines: Machine[] = []
  const run = (machine: Machine, command: string) => expectSuccess(machine.type('cumulus', command))

  beforeAll(async () => {
    lab = new ContainerLab(3)
    await lab.start()
    for (const [i, host] of lab.hosts.entries()) machines.push(await bootHost(lab, host, `ts0${i + 1}`))
  }, 900_000)
  afterAll(async () => {
    for (const machine of machines) machine.remove()
    await lab?.remove()
  })
  printContainerLogsOnFailure(() => lab)

  it('refuse a name in place of an address', async () => {
    const { err, status } = await machines[0]!.type('cumulus', 'sudo /opt/container/install-host ts01')
    expect({ err, status }).toEqual({ err: 'ts01 is not an IP address. Nothing was changed.\n', status: 1 })
  })

  it('refuse an IPv6 address', async () => {
    const { err, status } = await machines[0]!.type('cumulus', 'sudo /opt/container/install-host fd00::5')
    expect({ err, status }).toEqual({ err: expect.stringContaining('has only IPv4'), status: 1 })
  })

  it('start a server each', async () => {
    for (const [i, { address, variables }] of lab.hosts.entries()) {
      const install = `sudo env NETQ_DATA=${variables.NETQ_DATA} /opt/container/install-host ${address}`
      await run(machines[i]!, `${install} || { sudo cat /var/log/cts/cts-docker-compose.log; false; }`)
    }
  })

  it.each(SECTIONS)('run the commands of the NetQ HA guide: %s', async (section) => {
    for (const step of readGuideSections().get(section)!) {
      const machine = machines.find(({ name }) => name === step.on)
      if (machine) await runGuideStep(machine, step)
    }
    await lab.waitForCluster()
    await expectHealthy(machines)
  })

  it.each(['netq-gui', 'netq-notifier'])('restart only %s with its unit', async (service) => {
    const machine = machines[0]!
    const before = (await run(machine, 'netq-service status')).split('\n')
    await run(machine, `sudo systemctl restart ${service}.service`)
    const changed = (await run(machine, 'netq-service status'))
      .split('\n')
      .filter((line) => !before.includes(line))
    expect(changed).toEqual([expect.stringMatching(`^${service} +running`)])
  })

  it('have a unit that follows the container', async () => {
    const machine = machines[0]!
    const host = lab.hosts[0]!
    const show = async (property: string) =>
      (await run(machine, `systemctl show --value --property=${property} netq-appliance`)).trim()
    await run(machine, 'docker kill netq-ts')
    await expect.poll(() => show('NRestarts')).toBe('1')
    await expect.poll(() => show('ActiveState')).toBe('active')
    await host.waitForOutput('netq-health', /^healthy/)

    await run(machine, 'docker stop --time=90 netq-ts')
    await expect.poll(() => show('ActiveState')).toBe('inactive')
    await run(machine, 'sudo systemctl start netq-appliance && netq config ts show server')

    await run(machine, 'sudo systemctl restart netq-appliance')
    await host.waitForOutput('netq-service status', /^netq-notifier +running[^$]*^netq-gui +running/m)
    await run(machine, 'sudo systemctl stop netq-appliance')
    expect([await show('ActiveState'), await host.inspect('.State.Status')]).toEqual(['inactive', 'exited'])
    await run(machine, 'sudo systemctl start netq-appliance')
  })

  it("have the guide's files", async () => {
    const read = (path: string) => run(machines[0]!, `sudo cat ${path}`)
    expect(await read('/etc/cts/run/redis/redis_6379.conf')).toContain('replica-announce-ip')
    expect(await read('/etc/cts/run/redis/snt1.conf')).toContain('sentinel monitor')
    expect(await read('/var/log/cts/cts-redis.log')).toContain('Ready to accept connections')
    expect(await read('/var/log/cts/cts-sentinel.log')).toContain('+monitor')
    expect(await read('/var/log/netqd.log')).toContain('started')
    expect(await read('/var/log/cts/cts-docker-compose.log')).toMatch(/netq-ts +Stopped/)
    expect(await read('/var/log/cts/cts-dockerd.log')).toContain('API listen on')
    expect(await run(machines[0]!, 'sudo readlink /var/log/cts/cts-dockerd.log')).toMatch(
      /^\/var\/log\/netq-server\//,
    )
    await run(
      machines[0]!,
      'sudo docker exec netq-ts logrotate --force --state /dev/null /etc/netq-logrotate.conf',
    )
    await run(machines[0]!, 'sudo logrotate --force /etc/logrotate.d/netq-server && sudo cts-support')
    await run(machines[0]!, 'cts-backup')
    expect(await read('/var/log/cts/cts-backup.log')).toContain('cts-backup[')
  })

  it('upgrade the image one host at a time, and lose no change', async () => {
    // A stand-in for the next release: the same programs with another version number.
    const context = join(lab.directory, 'next')
    mkdirSync(context)
    const rename = `sed -i 's/VERSION = "${VERSION}"/VERSION = "${NEXT_VERSION}"/' /usr/lib/netq/*.js`
    writeFileSync(join(context, 'Dockerfile'), `FROM netq-server\nRUN ${rename}\n`)
    lab.load.start()
    await lab.load.waitForWrites()
    for (const [i, host] of lab.hosts.entries()) {
      const machine = machines[i]!
      await expectSuccess(
        host.engine.docker('build', '--network=none', `--tag=netq-server:${NEXT_VERSION}`, context),
      )
      await run(
        machine,
        `sudo sed -i 's/^NETQ_IMAGE=.*/NETQ_IMAGE=netq-server:${NEXT_VERSION}/' /etc/netq-server/.env`,
      )
      await run(machine, 'sudo systemctl restart netq-appliance.service')
      await expectTable(machine)
      await lab.load.waitForWrites()
      expect(await host.query(`config ts show server ${host.address}`)).toMatchObject({
        report: { version: NEXT_VERSION },
      })
    }
    await lab.expectNothingLost()
  })

  it('have a working master without NET_ADMIN', async () => {
    const machine = machines[0]!
    await run(machine, "sudo sed -i 's/ NET_ADMIN,//' /etc/netq-server/compose.yml")
    await run(machine, 'sudo systemctl restart netq-appliance.service')
    await lab.waitForCluster()
    for (const one of machines) await run(one, 'netq config ts add server 10.0.0.5 10.0.0.7 10.0.0.6')
    expect((await lab.waitForCluster()).address).toBe('10.0.0.5')
    expect(await run(machine, 'netq config ts show server 10.0.0.5')).toContain('NET_ADMIN is missing')
    await lab.load.resume()
    await lab.load.waitForWrites()
    await lab.expectNothingLost()
  })

  it('accept the other Compose file', async () => {
    const command = 'docker compose --file /opt/container/compose.one-machine.yml config --services | sort'
    expect(await machines[0]!.type('cumulus', command)).toEqual({
      out: 'agent\nts01\nts02\nts03\n',
      err: '',
      status: 0,
    })
  })
}
