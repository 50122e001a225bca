import { execFileSync } from 'node:child_process'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { findEngineBlocker } from '../../lab/containers/engine.ts'
import { findMachineBlocker } from '../../lab/machines/base-image.ts'
import { skip } from '../setup/skip.ts'
import { ContainerLab, expectSuccess, printContainerLogsOnFailure } from '../support/containers.ts'
import { REDIS_USER_CHECK } from '../support/redis-user.ts'
import { until } from '../support/until.ts'

/** Three agents push 40 interfaces each. */
const PUSHED_INTERFACES = 120

const TITLE = 'three servers in containers, on three hosts with published ports'
const skipReason = findEngineBlocker() ?? findMachineBlocker()
if (skipReason !== undefined) it(TITLE, () => skip(skipReason))
else describe(TITLE, defineTests)

function defineTests(): void {
  let lab: ContainerLab

  beforeAll(async () => {
    lab = new ContainerLab(3)
    await lab.start()
  }, 900_000)
  afterAll(() => lab?.remove())
  printContainerLogsOnFailure(() => lab)

  it('form the cluster of NETQ_SERVERS, and become healthy', async () => {
    await lab.composeAll('up', '--detach')
    expect((await lab.waitForCluster()).address).toBe('10.0.0.5')
    lab.load.start()
    await lab.waitForWrites()
    for (const host of lab.hosts)
      await expect.poll(() => host.inspect('.State.Health.Status')).toBe('healthy')
  })

  it('run all services but cts-auth unprivileged, and log to standard output', async () => {
    const host = lab.hosts[0]!
    const status = await host.run('netq-service status')
    const services = [...status.matchAll(/^(\S+) +running, pid (\d+)$/gm)]
    expect(services).toHaveLength(10)
    for (const [, name, pid] of services.filter(([, service]) => service !== 'cts-auth'))
      expect(await host.run(`grep -E '^(Uid|CapEff)' /proc/${pid}/status`), name).toMatch(
        new RegExp(`^Uid:(\t${/redis|sentinel/.test(name!) ? 60902 : 60900}){4}\nCapEff:\t0+\n$`),
      )
    expect(await host.run(REDIS_USER_CHECK)).toBe('netq-redis\nnetq-redis\n')
    const logs = await host.readLogs()
    for (const name of [
      'cts-auth',
      'cts-redis',
      'cts-sentinel',
      'netqd',
      'netq-history',
      'netq-poller',
      'netq-gui',
    ])
      expect(logs).toContain(`\n${name} | `)
  })

  it('fail over when the master is killed', async () => {
    const master = await lab.waitForCluster()
    await expectSuccess(master.engine.docker('kill', master.name))
    await lab.waitForWrites()
    await expectSuccess(master.engine.docker('start', master.name))
    await lab.waitForCluster()
  })

  it('hand over when the master is stopped', async () => {
    const master = await lab.waitForCluster()
    await expectSuccess(master.engine.docker('stop', master.name))
    expect(await master.inspect('.State.ExitCode')).toBe('0')
    expect(await master.readLogs()).toMatch(/stopping: Switching over from .* is the master/)
    await lab.waitForWrites()
    await expectSuccess(master.engine.docker('start', master.name))
    await lab.waitForCluster()
  })

  it('keep the data, the history and the console accounts through down and up', async () => {
    const host = lab.hosts[1]!
    type Interfaces = { link: { lastChanged: number }[] }
    const readInterfaces = async (time: number) =>
      (await host.query<Interfaces>(`'agent*' show interfaces around ${time}`)).link
    const time = Date.now()
    await host.run('useradd --groups netq alice && echo alice:s3cret | chpasswd')
    // The rows of a timestamp are final once the history holds a later change.
    await until('the history has passed the timestamp', async () =>
      (await readInterfaces(Date.now())).some(({ lastChanged }) => lastChanged * 1000 > time),
    )
    const before = await readInterfaces(time)
    expect(before).toHaveLength(PUSHED_INTERFACES)

    await lab.composeAll('down')
    // Earlier images left the files of Redis to netqd, without access for the group.
    const files = ['etc/cts/run/redis', 'var/lib/cts/redis', 'var/log/cts/cts-redis.log']
    const options = { cwd: host.variables.NETQ_DATA }
    execFileSync('chown', ['--recursive', '60900', ...files], options)
    execFileSync('chmod', ['--recursive', 'go=', ...files], options)
    await lab.composeAll('up', '--detach')
    await lab.waitForCluster()
    await lab.waitForWrites()
    await expect.poll(() => readInterfaces(time)).toEqual(before)
    await expect.poll(() => lab.logIn(host.address, 'alice', 's3cret')).toBe(200)
    expect(await host.run('id --groups --name alice')).toBe('alice netq\n')
    expect(await host.run(REDIS_USER_CHECK)).toBe('netq-redis\nnetq-redis\n')
    await host.run('cts-backup')
  })

  it('have lost and duplicated no change', () => lab.expectNothingLost())
}
