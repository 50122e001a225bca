import { execFileSync } from 'node:child_process'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { findEngineBlocker } from '../../lab/containers/engine.ts'
import { findMachineBlocker } from '../../lab/machines/base-image.ts'
import { skip } from '../setup/skip.ts'
import { Container, ContainerLab, expectSuccess, printContainerLogsOnFailure } from '../support/containers.ts'
import { readRepoFile } from '../support/markdown.ts'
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
  /** A standalone server, whose entry point waits for the file /go. */
  let single: Container
  const findRedisPid = async (container: Container) =>
    /^redis +running, pid (\d+)$/m.exec(await container.run('netq-service status'))?.[1]

  beforeAll(async () => {
    lab = new ContainerLab(3)
    await lab.start({ targets: ['server'] })
  }, 900_000)
  afterAll(() => lab?.remove())
  printContainerLogsOnFailure(() => lab)

  it('start one cts-auth if netq-service comes before the entry point, also after a restart', async () => {
    const { engine } = lab.hosts[2]!
    single = new Container(engine, 'single')
    const script = 'until rm /go 2>/dev/null; do sleep 0.1; done; exec netq-entrypoint'
    const options = ['--name=single', '--network=none', '--no-healthcheck', '--entrypoint=sh']
    await expectSuccess(engine.docker('create', ...options, 'netq-server', '-c', script))
    for (const start of [['start'], ['restart', '--time=0']]) {
      await expectSuccess(engine.docker(...start, single.name))
      await single.run('(sleep 2; touch /go) & netq-service start cts-auth && wait')
      await single.waitForOutput('netq-health', /^healthy/)
      expect(await single.run("pgrep --count --full '/cts-auth[.]js'")).toBe('1\n')
      await single.run('netq config ts show server')
    }
  })

  it('are unhealthy without the socket of cts-auth', async () => {
    await single.run('rm /run/cts/cts-auth.sock')
    await single.waitForOutput('netq-health', /^cts-auth does not answer on its socket/)
    await single.run('netq-service restart cts-auth')
    await single.waitForOutput('netq-health', /^healthy/)
  })

  it('report a stopped Redis', async () => {
    // A later test finds it restarted, which saves waiting for a minute here.
    await single.run(`netq-service stop netq-influxdb && kill -STOP ${await findRedisPid(single)}`)
    await single.waitForOutput('netq-health', /redis does not answer on its socket/)
  })

  it('form the cluster of NETQ_SERVERS, and become healthy', async () => {
    await lab.composeAll('up', '--detach')
    expect((await lab.waitForCluster()).address).toBe('10.0.0.5')
    lab.load.start()
    await lab.load.waitForWrites()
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

  it('take no more memory than the manual says', async () => {
    const allowedMiB = Number(/Allow (\d+) MiB/.exec(readRepoFile('docs/operations/containers.md'))?.[1])
    const { engine, name } = lab.hosts[0]!
    const usage = await expectSuccess(engine.docker('stats', '--no-stream', '--format={{.MemUsage}}', name))
    expect(Number(/^([\d.]+)MiB/.exec(usage)?.[1]), usage).toBeLessThan(allowedMiB)
  })

  it("restart the master's Redis with netq-service, after a switchover", async () => {
    await lab.load.waitForWrites()
    const master = await lab.waitForCluster()
    const pid = await findRedisPid(master)
    const refused = await master.tryRun('netq-service stop netq-redis')
    expect(refused).toMatchObject({ status: 1, err: expect.stringContaining('Nothing was changed') })
    await master.run('netq-service restart netq-redis')
    expect(await findRedisPid(master)).toMatch(new RegExp(`^(?!${pid}$)\\d+`))
    expect(await lab.waitForCluster()).not.toBe(master)
    const [, , latestChange] = (await master.run('netq config ts show history')).split('\n')
    expect(latestChange).not.toContain('failover')
  })

  it('fail over when the master is killed', async () => {
    const master = await lab.waitForCluster()
    await expectSuccess(master.engine.docker('kill', master.name))
    await lab.load.waitForWrites()
    await expectSuccess(master.engine.docker('start', master.name))
    await lab.waitForCluster()
  })

  it('have restarted the stopped Redis', async () => {
    await single.waitForOutput(
      'cat /var/log/netq-container.log',
      /redis has not answered .* restarting it/,
      120_000,
    )
    await single.waitForOutput('netq-health', /^healthy/)
    await expectSuccess(single.engine.docker('kill', single.name))
  })

  it('hand over when the master is stopped', async () => {
    const master = await lab.waitForCluster()
    await expectSuccess(master.engine.docker('stop', master.name))
    expect(await master.inspect('.State.ExitCode')).toBe('0')
    expect(await master.readLogs()).toMatch(/stopping: Switching over from .* is the master/)
    await lab.load.waitForWrites()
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
    await lab.load.waitForWrites()
    await expect.poll(() => readInterfaces(time)).toEqual(before)
    await expect.poll(() => lab.logIn(host.address, 'alice', 's3cret')).toBe(200)
    expect(await host.run('id --groups --name alice')).toBe('alice netq\n')
    expect(await host.run(REDIS_USER_CHECK)).toBe('netq-redis\nnetq-redis\n')
    await host.run('cts-backup')
    expect(await host.run('readlink -f /srv/netq/')).toBe('/data/srv/netq\n')
  })

  it('have lost and duplicated no change', () => lab.expectNothingLost())
}
