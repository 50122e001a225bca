import { spawnSync } from 'node:child_process'
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { ensureBaseImage, findMachineBlocker } from '../../lab/machines/base-image.ts'
import type { Machine } from '../../lab/machines/machine.ts'
import { MachineSet } from '../../lab/machines/machine-set.ts'
import { until as within } from '../../lab/util/until.ts'
import { formatBasicAuth } from '../../src/stats/influx/client.ts'
import { skip } from '../setup/skip.ts'
import { expectHealthy } from '../support/ha-guide.ts'
import { installOn, packageFile, readLoggedErrors, saveLogsOnFailure } from '../support/machines.ts'
import { until } from '../support/until.ts'

const blocker = findMachineBlocker()
let folder = ''
let set: MachineSet
let machine: Machine

if (blocker !== undefined) it('the packages, on a booted machine', () => skip(blocker))
else describe('the packages, on a booted machine', defineTests)

function defineTests() {
  let before: string[] = []

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'm-'))
    set = new MachineSet(`nqt-${process.env.NETQ_TEST_RUN}-`, folder, ensureBaseImage(), [
      { name: 'ts01', address: '10.0.0.5' },
    ])
    set.create()
    machine = set.getMachine('ts01')
    // journald hands rsyslog what fits into its socket, and drops the rest. That is 10 messages, which a busy
    // machine passes: 18 of 2,000 lines were missing. This story is about the packages.
    const [program = '', ...inside] = set.enterNetwork('ts01')
    const room = spawnSync(program, [...inside, 'sh', '-c', 'echo 4096 > /proc/sys/net/unix/max_dgram_qlen'])
    expect(String(room.stderr)).toBe('')
    await machine.boot()
    before = await files()
  }, 600_000)

  afterAll(() => {
    set?.remove()
    rmSync(folder, { recursive: true, force: true })
  })

  saveLogsOnFailure(() => set.machines)

  it('give way to nobody: what Debian started and nobody uses is disabled, with a notice', async () => {
    const output = await machine.install([packageFile('netq-agent'), packageFile('netq-ts')])
    for (const unit of ['redis-server', 'redis-sentinel', 'influxdb']) {
      expect(output).toContain(`netq-ts: ${unit}.service was not in use and is disabled`)
      expect((await machine.system('systemctl', 'is-enabled', unit)).out).toBe('disabled\n')
      expect((await machine.system('systemctl', 'is-active', unit)).out).toBe('inactive\n')
    }
    await expectHealthy([machine])
    await serves()
  })

  it('install into an image that is being built, where nothing runs and there is no /proc', () => {
    const names = ['upper', 'work', 'root'].map((name) => join(folder, 'image', name))
    for (const place of names) mkdirSync(place, { recursive: true })
    const [upper = '', work = '', root = ''] = names
    for (const name of ['netq-agent', 'netq-ts'] as const)
      copyFileSync(packageFile(name), join(upper, `${name}.deb`))
    const line = `mount -t overlay overlay -o lowerdir=${ensureBaseImage()},upperdir=${upper},workdir=${work} ${root} &&
      exec chroot ${root} dpkg --install /netq-agent.deb /netq-ts.deb`
    const run = spawnSync('unshare', ['--mount', '--propagation', 'private', 'sh', '-c', line], {
      env: { PATH: '/usr/sbin:/usr/bin:/sbin:/bin', DEBIAN_FRONTEND: 'noninteractive' },
      encoding: 'utf8',
    })
    expect(`${run.status} ${run.status === 0 ? '' : run.stdout + run.stderr}`).toBe('0 ')
    expect(run.stdout + run.stderr).not.toMatch(/\/proc|[Ff]ailed|cannot/)
    expect(readFileSync(join(upper, 'etc/passwd'), 'utf8')).toMatch(/^netqd:/m)
  })

  it('bring units that may do no more than they need', async () => {
    // The others say in their units why they are root.
    const asRoot = ['cts-auth.service', 'netq-agent.service']
    const { out } = await machine.system(
      'sh',
      '-c',
      'cd /usr/lib/systemd/system && ls netq*.service cts-*.service',
    )
    for (const unit of out
      .trim()
      .split('\n')
      .filter((one) => !asRoot.includes(one))) {
      const output = await machine.system('systemd-analyze', 'security', '--no-pager', unit)
      const exposure = Number(/exposure level for \S+: (\S+)/.exec(output.out)?.[1])
      expect(`${unit}: ${exposure <= 2 ? 'at most 2.0' : exposure}`).toBe(`${unit}: at most 2.0`)
    }
  })

  it('answer SQL, in a process that gives up all rights before it reads the query', async () => {
    const { out, err } = await machine.system('netq', 'query', 'select hostname, status from agents', 'csv')
    expect(out + err).toBe('hostname,status\nts01,Fresh\n')
    const written = await machine.system(
      'netq',
      'query',
      'select * from agents',
      'parquet',
      '/tmp/agents.parquet',
    )
    expect(written).toMatchObject({ status: 0, out: '/tmp/agents.parquet has 1 row.\n' })
  })

  it("judge by an operator's query", async () => {
    const file = "query: select hostname from link where interface = 'lo'\nmessage: it has a loopback\n"
    await machine.system(
      'sh',
      '-c',
      'mkdir -p /etc/netq/checks.d; printf %s "$0" > /etc/netq/checks.d/lo.yml',
      file,
    )
    await until('it fails', async () =>
      /^ts01 +it has a loopback/m.test((await machine.system('netq', 'check', 'own')).out),
    )
    await machine.system('rm', '-r', '/etc/netq/checks.d')
  })

  it('hear from systemd that a service starts and stops, before they would ask again', async () => {
    const unit = '/etc/systemd/system/ptmd.service'
    await machine.system('sh', '-c', `printf '[Service]\\nExecStart=sleep infinity\\n' > ${unit}`)
    for (const verb of ['start', 'stop']) {
      await machine.system('systemctl', verb, 'ptmd')
      const isShown = async () => {
        const { out } = await machine.system('netq', 'show', 'services', 'ptmd', 'json')
        return JSON.parse(out).services[0]?.active === (verb === 'start')
      }
      // The agent asks every 30 s.
      await within(`the ${verb} is shown`, isShown, 25_000)
    }
    await machine.system('rm', unit)
  })

  it('keep the statistics from whoever is on the server without a log-in', async () => {
    const asked = async (user: string, password?: string) => {
      const script = `
        const headers = ${JSON.stringify(password === undefined ? {} : { authorization: formatBasicAuth('grafana', password) })}
        const ask = (port, path, q) =>
          fetch('http://127.0.0.1:' + port + path, q ? { method: 'POST', headers, body: new URLSearchParams({ q }) } : {})
            .then(({ status }) => status, ({ cause }) => cause.code)
        const connect = (path) => new Promise((resolve) => {
          const socket = require('node:net').connect(path, () => resolve('connected') ?? socket.destroy())
          socket.on('error', ({ code }) => resolve(code))
        })
        const all = [
          ask(8086, '/query', 'DROP DATABASE "netq"'), ask(8086, '/query', 'SHOW MEASUREMENTS ON "netq"'),
          ask(8086, '/debug/pprof/heap'), ask(8087, '/ping'), ask(8088, '/'),
          connect('/run/cts/influxdb/influxdb.sock'),
        ]
        Promise.all(all).then((answers) => console.log(answers.join(' ')))`
      const argv = ['runuser', '-u', user, '--', '/usr/lib/netq/node', '--eval', script]
      return (await machine.system(...argv)).out.trim()
    }
    const refused = 'ECONNREFUSED ECONNREFUSED'
    await until('the door is open', async () => (await asked('nobody')) === `403 401 404 ${refused} EACCES`)
    const { out } = await machine.system('cat', '/var/lib/cts/influxdb/grafana-password')
    await until(
      'Grafana reads',
      async () => (await asked('nobody', out.trim())) === `403 200 404 ${refused} EACCES`,
    )
    expect(await asked('netqd')).toBe(`403 401 404 ${refused} connected`)
    const files = await machine.system('runuser', '-u', 'nobody', '--', 'ls', '/var/lib/cts/influxdb')
    expect(files.err).toContain('Permission denied')
  })

  it('have a console for the accounts of the machine, which netq-appliance leaves alone', async () => {
    const system = async (...argv: string[]) => (await machine.system(...argv)).out.trim()
    await machine.system('sh', '-c', 'echo cumulus:geheim | chpasswd')
    const script = `
      const origin = 'https://127.0.0.1:9443'
      const logIn = (password) => fetch(origin + '/console/session', {
        method: 'POST', headers: { origin }, body: JSON.stringify({ user: 'cumulus', password }),
      })
      const all = [logIn('guessed'), logIn('geheim').then(({ headers }) =>
        fetch(origin + '/console/cluster', { headers: { cookie: headers.get('set-cookie').split(';')[0] } }))]
      Promise.all(all).then((answers) => console.log(...answers.map(({ status }) => status)), () => {})`
    const console = () =>
      system('env', 'NODE_TLS_REJECT_UNAUTHORIZED=0', '/usr/lib/netq/node', '--no-warnings', '--eval', script)
    await until('who has an account is let in', async () => (await console()) === '403 200')
    const pid = await pidOf('netq-gui')
    await system('systemctl', 'restart', 'netq-appliance.service')
    expect(await pidOf('netq-gui')).toBe(pid)
    expect(await machine.system('systemctl', 'restart', 'netq-gui.service')).toMatchObject({ status: 0 })
    expect(await pidOf('netq-gui')).not.toBe(pid)
    expect(await system('systemctl', 'status', 'netq-gui.service')).toContain('Active: active (running)')
    await until('it is there again', async () => (await console()) === '403 200')
  })

  it('let no service put a link where root writes its logs', async () => {
    for (const folder of ['/var/log', '/var/log/cts', '/etc/cts', '/etc/netq', '/var/lib/cts', '/run/cts']) {
      const link = ['ln', '--symbolic', '/etc/shadow', `${folder}/a.log`]
      const { status, err } = await machine.system('runuser', '-u', 'netqd', '--', ...link)
      expect(`${folder}: ${status} ${err}`).toMatch(/: 1 .*Permission denied/)
    }
    const { out } = await machine.system('stat', '--format=%U %a', '/var/log/cts/cts-redis.log')
    expect(out).toBe('netqd 640\n')
  })

  it('make backups by themselves and by hand, and an archive for a support case', async () => {
    expect((await machine.system('systemctl', 'is-active', 'cts-backup.timer')).out).toBe('active\n')
    const made = async () => (await machine.system('sh', '-c', 'ls /var/log/backup /var/backup')).out
    expect(await machine.system('systemctl', 'start', 'cts-backup.service')).toMatchObject({ status: 0 })
    expect(await made()).toMatch(/^appendonly\.aof_master_\S+\.gz$/m)
    expect(await machine.system('cts-backup')).toMatchObject({ status: 0 })
    expect((await made()).match(/\.gz$/gm)).toHaveLength(2)
    await until('both are in the log', async () => {
      const logged = await text('/var/log/cts/cts-backup.log')
      return (await made()).match(/\S+\.gz$/gm)!.every((name) => logged.includes(name))
    })
    expect(await machine.system('netq', 'config', 'ts', 'backup')).toMatchObject({
      status: 0,
      out: expect.stringMatching(/\.gz is made: /),
    })
    expect((await made()).match(/\.gz$/gm)).toHaveLength(3)
    expect((await machine.system('netq', 'config', 'ts', 'show', 'backups')).out).toMatch(
      / master .* backup$/m,
    )
    expect(await machine.system('cts-support')).toMatchObject({ status: 0 })
    expect((await machine.system('sh', '-c', 'ls /var/support')).out).toMatch(
      /^cts-support_ts01_\S+\.tar\.gz$/m,
    )
    await expectHealthy([machine])
  })

  it('restore a lost history from the backup that the timer made', async () => {
    const readBackups = async () =>
      JSON.parse((await machine.system('netq', 'config', 'ts', 'show', 'backups', 'json')).out)
    const { backups, history } = await readBackups()
    const around = ['netq', 'show', 'interfaces', 'around', String(Math.floor(history.until)), 'json']
    const { link } = JSON.parse((await machine.system(...around)).out)
    expect(link.length).toBeGreaterThan(0)
    const lose =
      'systemctl stop netq-history && rm /var/lib/cts/history/history.db* && systemctl start netq-history'
    expect(await machine.system('sh', '-c', lose)).toMatchObject({ status: 0 })
    await machine.system('cp', backups[0].file, '/tmp/copy.gz')
    expect(await machine.system('netq', 'config', 'ts', 'restore', '/tmp/copy.gz', 'yes')).toMatchObject({
      status: 1,
      out: expect.stringContaining('services cannot see'),
    })
    expect(await machine.system('netq', 'config', 'ts', 'restore', backups[0].file, 'yes')).toMatchObject({
      status: 0,
      out: expect.stringMatching(/^History from /m),
    })
    await expect.poll(async () => JSON.parse((await machine.system(...around)).out).link).toEqual(link)
    await expectHealthy([machine])
  })

  it('complain where an operator looks, and of nothing else than what went wrong', async () => {
    expect(await readLoggedErrors(machine)).toBe('')
    const config = await text('/etc/netq/netq.yml')
    await machine.system('sh', '-c', 'echo "netq-backup: {keep: none}" >> /etc/netq/netq.yml')
    expect((await machine.system('systemctl', 'start', 'cts-backup.service')).status).not.toBe(0)
    const ours =
      /^\S+Z cts-backup\[\d+\]: ERROR: no backup was made: \/etc\/netq\/netq\.yml, line \d+: `keep` must .*\n/
    await until('it has complained, and systemd', async () =>
      (await readLoggedErrors(machine)).includes('Failed'),
    )
    const [complaint = ''] = ours.exec(await readLoggedErrors(machine)) ?? []
    expect(await readLoggedErrors(machine)).toBe(
      `${complaint}Failed to start cts-backup.service - netq: a backup of the store.\n`,
    )
    await until('its log has the same line', async () => {
      return (await machine.system('tail', '--lines=1', '/var/log/cts/cts-backup.log')).out === complaint
    })
    await machine.system('sh', '-c', `cat > /etc/netq/netq.yml <<'END'\n${config}END\n`)
    expect(await machine.system('systemctl', 'start', 'cts-backup.service')).toMatchObject({ status: 0 })
    await expectHealthy([machine])
  })

  it('keep the configuration and the data through an upgrade, and Redis goes on', async () => {
    await machine.system('netq', 'config', 'add', 'stats')
    const config = await text('/etc/netq/netq.yml')
    expect(config).toContain('stats: true')
    const redis = await pidOf('netq-redis')
    const [auth, agent] = [await pidOf('cts-auth'), await pidOf('netq-agent')]
    await machine.install([packageFile('netq-agent'), packageFile('netq-ts')])
    expect(await text('/etc/netq/netq.yml')).toBe(config)
    expect(await text('/var/lib/dpkg/info/netq-agent.conffiles'), 'dpkg would ask').not.toContain('netq.yml')
    expect(await pidOf('netq-redis')).toBe(redis)
    expect(await pidOf('cts-auth')).not.toBe(auth)
    expect(await pidOf('netq-agent')).not.toBe(agent)
    await expectHealthy([machine])
    await serves()
  })

  it('lose no line of a log when it is rotated', async () => {
    // 200 a second, so that the rotations come in between.
    const lines = 2000
    const writer = `for i in $(seq ${lines}); do echo "line $i"; [ $((i % 10)) = 0 ] && sleep 0.05; done`
    const writing = machine.system('sh', '-c', `(${writer}) | systemd-cat -t netqd`)
    for (let i = 0; i < 3; i++) {
      await until('it writes', async () => /line \d+\n$/.test(await text('/var/log/netqd.log')))
      expect(await machine.system('logrotate', '--force', '/etc/logrotate.d/netq-agent')).toMatchObject({
        status: 0,
        err: '',
      })
    }
    await writing
    await until('every line is there once', async () => {
      const { out } = await machine.system(
        'sh',
        '-c',
        'zgrep -h "^line " /var/log/netqd.log* | sort -u | wc -l',
      )
      const all = await machine.system('sh', '-c', 'zgrep -h "^line " /var/log/netqd.log* | wc -l')
      expect([Number(out), Number(all.out)]).toEqual([lines, lines])
      return true
    })
    expect(await machine.system('logrotate', '--force', '/etc/logrotate.d/netq-ts')).toMatchObject({
      status: 0,
      err: '',
    })
  })

  it('leave data and configuration when removed, and nothing when purged', async () => {
    expect(await machine.system('dpkg', '--remove', 'netq-ts', 'netq-agent')).toMatchObject({ status: 0 })
    expect(await processes()).toEqual([])
    expect(await files()).toContain('/etc/cts/secrets.json')
    await expectHealthy([machine])
    expect(await machine.system('dpkg', '--purge', 'netq-ts', 'netq-agent')).toMatchObject({
      status: 0,
      err: '',
    })
    // Debian keeps copies of dpkg's state there, once a day at midnight.
    const left = (await files()).filter((path) => !path.startsWith('/var/backups/') && !before.includes(path))
    expect(left).toEqual([])
    await expectHealthy([machine])
  })

  it('install again after that', async () => {
    await installOn(machine, 'server')
    await expectHealthy([machine])
    await serves()
  })

  it('leave a Redis alone that somebody uses, and say so', async () => {
    expect(await machine.system('dpkg', '--purge', 'netq-ts')).toMatchObject({ status: 0 })
    await machine.system('systemctl', 'enable', '--now', 'redis-server')
    await until('it takes a key', async () => {
      const { out } = await machine.system('redis-cli', 'set', 'somebody', 'uses it')
      return out === 'OK\n'
    })
    const output = await machine.install([packageFile('netq-ts')])
    expect(output).toContain('netq-ts: redis-server.service is in use and was left alone')
    expect((await machine.system('redis-cli', 'get', 'somebody')).out).toBe('uses it\n')
  })
}

/** Waits until the machine is a telemetry server of its own, which hears its own agent. */
async function serves(): Promise<void> {
  await until('it is a server that hears its agent', async () => {
    const { out } = await machine.system('netq', 'show', 'agents')
    return /^ts01 +Fresh /m.test(out)
  })
}

async function pidOf(unit: string): Promise<string> {
  return (await machine.system('systemctl', 'show', '--property=MainPID', '--value', unit)).out.trim()
}

async function text(path: string): Promise<string> {
  return (await machine.system('cat', path)).out
}

/** All files of the machine but for what the system itself keeps books of. */
async function files(): Promise<string[]> {
  const books = [
    '/var/lib/dpkg',
    '/var/log/journal',
    '/var/log/dpkg.log',
    '/var/log/apt',
    '/var/lib/apt',
    '/var/lib/systemd',
    '/root',
    '/var/cache',
  ]
  const prune = books.flatMap((path) => ['-path', path, '-prune', '-o'])
  const { out } = await machine.system('find', '/', '-xdev', ...prune, '-print')
  // Users, backups and archives for support stay, and Debian's services that were disabled stay so; what
  // these wrote when stopped is theirs.
  const others =
    /^\/etc\/(passwd|group|shadow|gshadow|subuid|subgid)-?$|^\/etc\/rc\d\.d\/|^\/var\/lib\/(redis|influxdb|logrotate)\/|^\/var\/(log\/)?backup(\/|$)|^\/var\/support(\/|$)|^\/var\/log\/cron\.log$/
  return out.split('\n').filter((path) => path !== '' && !others.test(path))
}

/** What still runs of netq. */
async function processes(): Promise<string[]> {
  const { out } = await machine.system('ps', '-eo', 'args')
  return out.split('\n').filter((line) => line.includes('/usr/lib/netq/') || line.includes('/etc/cts/'))
}
