import { execFileSync } from 'node:child_process'
import { basename, join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { type ContainerEngine, findEngineBlocker } from '../../lab/containers/engine.ts'
import { findMachineBlocker } from '../../lab/machines/base-image.ts'
import { skip } from '../setup/skip.ts'
import {
  CONTAINER_FILES,
  Container,
  ContainerLab,
  expectSuccess,
  printContainerLogsOnFailure,
} from '../support/containers.ts'

const TITLE = 'containers on one machine'
const skipReason = findEngineBlocker() ?? findMachineBlocker()
if (skipReason !== undefined) it(TITLE, () => skip(skipReason))
else describe(TITLE, defineTests)

function defineTests(): void {
  let lab: ContainerLab
  let engine: ContainerEngine

  beforeAll(async () => {
    lab = new ContainerLab(1)
    await lab.start()
    engine = lab.hosts[0]!.engine
  }, 900_000)
  afterAll(() => lab?.remove())
  printContainerLogsOnFailure(() => lab)

  const compose = (...args: string[]) =>
    expectSuccess(engine.compose(join(CONTAINER_FILES, 'compose.one-machine.yml'), {}, ...args))
  const getService = (name: string) => new Container(engine, `netq_${name}_1`)
  const findPid = async (container: Container, service: string) =>
    new RegExp(`^${service} +running, pid (\\d+)$`, 'm').exec(await container.run('netq-service status'))?.[1]

  describe('of compose.one-machine.yml', () => {
    afterAll(() => compose('down', '--volumes', '--timeout=0'))

    it('come up as a formed cluster with an agent', async () => {
      await compose('up', '--detach')
      expect(await getService('ts02').waitForCluster()).toBe('10.77.0.5')
      await getService('ts01').waitForOutput('netq show agents', /^node01 +Fresh /m)
      await getService('ts01').run('netq accept agent node01 yes')
      await getService('agent').waitForOutput('netq show agents', /^node01 +Fresh /m)
      await getService('ts03').waitForOutput('netq config ts check; echo status $?', /status 0/)
    })

    it('record interface statistics after netq config restart agent', async () => {
      const agent = getService('agent')
      const pid = await findPid(agent, 'netq-agent')
      const output = await agent.run('netq config add stats && netq config restart agent')
      expect(output).toContain('Restarting netq-agent... Success!')
      expect(await findPid(agent, 'netq-agent')).not.toBe(pid)
      await getService('ts02').waitForOutput('netq node01 show interface-stats', /^node01 +eth0 /m, 120_000)
    })

    it('restart a service that dies, and reap it', async () => {
      const server = getService('ts03')
      await server.run('netq-service restart netq-notifier')
      const pid = await findPid(server, 'netq-notifier')
      await server.run(`kill -KILL ${pid}`)
      await server.waitForOutput(
        'netq-service status',
        new RegExp(`^netq-notifier +running, pid (?!${pid}$)`, 'm'),
      )
      expect(await server.run(`test -e /proc/${pid} || echo reaped`)).toBe('reaped\n')
    })

    it('back up as the service user, and restore', async () => {
      const server = getService('ts01')
      await server.run('netq config ts backup')
      expect(await server.run('find /var/log/backup/ /var/backup/ ! -user netqd')).toBe('')
      const { backups } = await server.query<{ backups: { file: string }[] }>('config ts show backups')
      await server.run(`netq config ts restore ${backups[0]!.file} yes`)
      await server.waitForCluster()
      expect(await server.query('config ts show backups')).toMatchObject({
        restored: { name: basename(backups[0]!.file) },
      })
      await server.waitForOutput('netq show agents', /^node01 +Fresh /m)
    })

    it('write a complete support archive', async () => {
      const text = await getService('ts01').run('cts-support >/dev/null && tar -xOf /var/support/*')
      expect(text).toMatch(/^netq-history +running, pid/m)
      expect(text).toContain('netq-container[')
      expect(text.match(/^Could not be collected.*/gm)).toBeNull()
    })

    it('keep a later server list through a restart', async () => {
      const order = '10.77.0.6 10.77.0.5 10.77.0.7'
      for (const name of ['ts01', 'ts02', 'ts03'])
        await getService(name).run(`netq config ts add server ${order}`)
      await compose('up', '--detach', '--force-recreate', 'ts01')
      const server = getService('ts01')
      await server.waitForOutput('netq-health', /^healthy/)
      expect(await server.waitForCluster()).toBe('10.77.0.6')
      expect(await server.readLogs()).not.toContain('NETQ_SERVERS')
    })

    it('report only their own health', async () => {
      const server = getService('ts03')
      await expectSuccess(engine.docker('kill', getService('ts01').name, getService('ts02').name))
      await server.waitForOutput('netq config ts check; echo status $?', /status 2/)
      await server.run('netq-service stop netqd')
      await server.waitForOutput('netq-health; echo status $?', /^netqd is stopped\nstatus 1/)
      const { out, err } = await server.tryRun('netq show agents')
      expect(out + err).toContain('netq-service start netqd')
      await server.run('netq-service start netqd')
      await server.waitForOutput('netq-health; echo status $?', /^healthy\nstatus 0/)
    })
  })

  describe('of docker run', () => {
    const run = (...args: string[]) => engine.docker('run', ...args)
    const getServer = () => new Container(engine, 'single')

    it('refuse an invalid server list', async () => {
      const { err, status } = await run('--rm', '--env=NETQ_SERVERS=ts01 ts02 ts03', 'netq-server')
      expect(err).toMatch(/NETQ_SERVERS: ts01 .*DNS names.* Nothing was changed/)
      expect(status).toBe(1)
    })

    it('work without NET_ADMIN, and say what is missing', async () => {
      const options = [
        '--name=single',
        '--volume=single:/data',
        '--env=NETQ_TIMER_SECONDS=3',
        '--publish=6379:6379',
      ]
      await expectSuccess(run('--detach', ...options, 'netq-server'))
      await getServer().waitForOutput('netq-health', /^healthy/)
      await getServer().waitForOutput('netq config ts show server 127.0.0.1', /NET_ADMIN/)
    })

    it('refuse a volume that is in use', async () => {
      const { err, status } = await run('--rm', '--volume=single:/data', 'netq-server')
      expect({ err, status }).toEqual({ err: expect.stringContaining('Another container'), status: 1 })
    })

    it("report the host's interfaces from the agent image", async () => {
      const options = [
        '--network=host',
        '--name=host01',
        '--hostname=host01',
        '--cap-add=NET_ADMIN',
        '--env=NETQ_SERVERS=10.0.0.5',
      ]
      await expectSuccess(run('--detach', ...options, 'netq-agent'))
      await getServer().waitForOutput('netq host01 show ip addresses', /10\.0\.0\.5\/24/)
    })

    it("find the host's rule that drops a connection, or say that they cannot list it", async () => {
      const agent = new Container(engine, 'host01')
      const [enter, ...inside] = lab.network.inside('10.0.0.5')
      const onHost = (script: string) =>
        execFileSync(enter!, [...inside, 'sh', '-c', script], { stdio: 'pipe' })
      const connect = () => onHost("timeout 2 bash -c 'echo >/dev/tcp/10.0.0.30/7777' 2>&1; echo status $?")
      const trace = 'netq trace 10.0.0.30 from 10.0.0.5 protocol tcp port 7777'
      expect(String(connect())).toContain('refused')
      onHost(`ipset create closed hash:ip && ipset add closed 10.0.0.30 &&
        iptables-nft -A OUTPUT -p tcp -m multiport --dports 7777,7778 -m set --match-set closed dst -j DROP`)
      expect(String(connect())).toContain('status 124')
      await getServer().waitForOutput(trace, /dropped: a packet filter on host01 .*--match-set closed/)
      const checkCoverage = 'netq check coverage; echo status $?'
      expect(await getServer().run(checkCoverage)).not.toContain('needs the package')

      await agent.run('rm /usr/sbin/nft && netq config restart agent')
      await getServer().waitForOutput(
        checkCoverage,
        /host01 .*ruleset .*needs the package nftables.*status 0/s,
      )
      await getServer().waitForOutput(`${trace} strict; echo status $?`, /not verified.*status 2/s)
    })

    it('back up and rotate logs on a schedule', async () => {
      const server = getServer()
      await server.waitForOutput('netq config ts show backups json', /"file"/)
      await server.run("sed -i 's/^daily$/size 1/; /^maxsize/d' /etc/netq-logrotate.conf")
      await server.waitForOutput('ls /var/log/cts', /cts-auth\.log\.1/)
      await server.run('netq add api-token rotated')
      await expect.poll(() => server.readLogs()).toMatch(/^cts-auth \| .*api-token/m)
    })

    it('have no package files in their layers', async () => {
      expect(await getServer().run("find / -xdev -name '*.deb'")).toBe('')
      expect(await expectSuccess(engine.docker('history', '--no-trunc', 'netq-server'))).not.toMatch(
        /COPY|ADD/,
      )
    })
  })
}
