import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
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
import {
  ensureUncompressed,
  installOn,
  packageFile,
  readLoggedErrors,
  saveLogsOnFailure,
} from '../support/machines.ts'
import { REDIS_USER_CHECK } from '../support/redis-user.ts'
import { until } from '../support/until.ts'

const blocker = findMachineBlocker()
let folder = ''
let set: MachineSet
let machine: Machine

if (blocker !== undefined) it('packages on a booted machine', () => skip(blocker))
else describe('packages on a booted machine', defineTests)

function defineTests() {
  let before: string[] = []

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'm-'))
    set = new MachineSet(`nqt-${process.env.NETQ_TEST_RUN}-`, folder, ensureBaseImage(), [
      { name: 'ts01', address: '10.0.0.5' },
    ])
    set.create()
    machine = set.getMachine('ts01')
    // journald drops messages that do not fit into rsyslog's socket. The default queue of 10 overflows on a
    // loaded machine.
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

  it("disable Debian's unused Redis, Sentinel and InfluxDB, with a notice", async () => {
    const output = await machine.install([packageFile('netq-agent'), packageFile('netq-ts')])
    for (const unit of ['redis-server', 'redis-sentinel', 'influxdb']) {
      expect(output).toContain(`netq-ts: ${unit}.service was not in use and is disabled`)
      expect((await machine.system('systemctl', 'is-enabled', unit)).out).toBe('disabled\n')
      expect((await machine.system('systemctl', 'is-active', unit)).out).toBe('inactive\n')
    }
    await expectHealthy([machine])
    await serves()
  })

  it("hide a new server's backups from the netqd that the node already ran", async () => {
    const listing = ['nsenter', '--target', await pidOf('netqd'), '--mount', 'stat', '--format=%a']
    expect((await machine.system(...listing, '/var/log/backup')).out).toBe('0\n')
  })

  it('ship units with an exposure level of at most 2.0', async () => {
    // These units explain why they need root.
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

  it('run SQL queries in the sandboxed engine', async () => {
    const { out, err } = await machine.system('netq', 'query', 'select hostname, status from agents', 'csv')
    expect(out + err).toBe('hostname,status\nts01,Fresh\n')
    const written = await machine.system(
      'netq',
      'query',
      'select * from agents',
      'parquet',
      '/tmp/agents.parquet',
    )
    expect(written).toMatchObject({ status: 0, out: 'Wrote 1 row to /tmp/agents.parquet.\n' })
  })

  it('run a custom SQL check', async () => {
    const file = "query: select hostname from link where interface = 'lo'\nmessage: it has a loopback\n"
    await machine.system(
      'sh',
      '-c',
      'mkdir -p /etc/netq/checks.d; printf %s "$0" > /etc/netq/checks.d/lo.yml',
      file,
    )
    await until('it fails', async () =>
      /^ts01 +it has a loopback/m.test((await machine.system('netq', 'check', 'custom')).out),
    )
    await machine.system('rm', '-r', '/etc/netq/checks.d')
  })

  it('detect a service start and stop before the next poll', async () => {
    const unit = '/etc/systemd/system/ptmd.service'
    await machine.system('sh', '-c', `printf '[Service]\\nExecStart=sleep infinity\\n' > ${unit}`)
    for (const verb of ['start', 'stop']) {
      await machine.system('systemctl', verb, 'ptmd')
      const isShown = async () => {
        const { out } = await machine.system('netq', 'show', 'services', 'ptmd', 'json')
        return JSON.parse(out).services[0]?.active === (verb === 'start')
      }
      // The agent polls every 30 s.
      await within(`the ${verb} is shown`, isShown, 25_000)
    }
    await machine.system('rm', unit)
  })

  it('deny unauthenticated local access to InfluxDB', async () => {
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
    await until(
      'the read proxy listens',
      async () => (await asked('nobody')) === `403 401 404 ${refused} EACCES`,
    )
    const { out } = await machine.system('cat', '/var/lib/cts/influxdb/grafana-password')
    await until(
      'Grafana reads',
      async () => (await asked('nobody', out.trim())) === `403 200 404 ${refused} EACCES`,
    )
    expect(await asked('netqd')).toBe(`403 401 404 ${refused} connected`)
    const files = await machine.system('runuser', '-u', 'nobody', '--', 'ls', '/var/lib/cts/influxdb')
    expect(files.err).toContain('Permission denied')
  })

  it('serve the console to local accounts, independent of netq-appliance', async () => {
    const system = async (...argv: string[]) => (await machine.system(...argv)).out.trim()
    expect(await system('getent', 'group', 'netq-reader')).toMatch(/^netq-reader:x:\d+:$/)
    await machine.system('sh', '-c', 'echo cumulus:s3cret | chpasswd')
    const script = `
      const origin = 'https://127.0.0.1:9443'
      const logIn = (password) => fetch(origin + '/console/session', {
        method: 'POST', headers: { origin }, body: JSON.stringify({ user: 'cumulus', password }),
      })
      const all = [logIn('guessed'), logIn('s3cret').then((answer) => !answer.ok ? answer :
        fetch(origin + '/console/cluster', { headers: { cookie: answer.headers.get('set-cookie').split(';')[0] } }))]
      Promise.all(all).then((answers) => console.log(...answers.map(({ status }) => status)), () => {})`
    const console = () =>
      system('env', 'NODE_TLS_REJECT_UNAUTHORIZED=0', '/usr/lib/netq/node', '--no-warnings', '--eval', script)
    await until('an account without a group is refused', async () => (await console()) === '403 403')
    await system('adduser', 'cumulus', 'netq-reader')
    await until('a local account can log in', async () => (await console()) === '403 200')
    const pid = await pidOf('netq-gui')
    await system('systemctl', 'restart', 'netq-appliance.service')
    expect(await pidOf('netq-gui')).toBe(pid)
    expect(await machine.system('systemctl', 'restart', 'netq-gui.service')).toMatchObject({ status: 0 })
    expect(await pidOf('netq-gui')).not.toBe(pid)
    expect(await system('systemctl', 'status', 'netq-gui.service')).toContain('Active: active (running)')
    await until('it is there again', async () => (await console()) === '403 200')
  })

  it('prevent services from planting symlinks where root writes logs', async () => {
    for (const folder of ['/var/log', '/var/log/cts', '/etc/cts', '/etc/netq', '/var/lib/cts', '/run/cts']) {
      const link = ['ln', '--symbolic', '/etc/shadow', `${folder}/a.log`]
      for (const user of ['netqd', 'netq-redis']) {
        const { status, err } = await machine.system('runuser', '-u', user, '-g', 'netqd', '--', ...link)
        expect(`${folder}: ${status} ${err}`).toMatch(/: 1 .*Permission denied/)
      }
    }
    const { out } = await machine.system('stat', '--format=%U:%G %a', '/var/log/cts/cts-redis.log')
    expect(out).toBe('netq-redis:adm 640\n')
  })

  it('run Redis as a user of its own, which netqd cannot interfere with', async () => {
    const { out, err } = await machine.system('sh', '-c', REDIS_USER_CHECK)
    expect(out + err).toBe('netq-redis\n')
  })

  it('create scheduled and manual backups and a support archive', async () => {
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
      out: expect.stringMatching(/Created backup \S+\.gz /),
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

  it("restore lost history from the timer's backup", async () => {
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
      out: expect.stringContaining('services cannot access'),
    })
    expect(await machine.system('netq', 'config', 'ts', 'restore', backups[0].file, 'yes')).toMatchObject({
      status: 0,
      out: expect.stringMatching(/^History from /m),
    })
    await expect.poll(async () => JSON.parse((await machine.system(...around)).out).link).toEqual(link)
    await expectHealthy([machine])
  })

  it('log a failure to the journal and the log file, and nothing else', async () => {
    expect(await readLoggedErrors(machine)).toBe('')
    const config = await text('/etc/netq/netq.yml')
    await machine.system('sh', '-c', 'echo "netq-backup: {keep: none}" >> /etc/netq/netq.yml')
    expect((await machine.system('systemctl', 'start', 'cts-backup.service')).status).not.toBe(0)
    const ours =
      /^\S+Z cts-backup\[\d+\]: ERROR: backup failed: \/etc\/netq\/netq\.yml, line \d+: `keep` must .*\n/
    await until('the failure is in the journal', async () =>
      (await readLoggedErrors(machine)).includes('Failed'),
    )
    const [complaint = ''] = ours.exec(await readLoggedErrors(machine)) ?? []
    expect(await readLoggedErrors(machine)).toBe(
      `${complaint}Failed to start cts-backup.service - netq backup.\n`,
    )
    await until('its log has the same line', async () => {
      return (await machine.system('tail', '--lines=1', '/var/log/cts/cts-backup.log')).out === complaint
    })
    await machine.system('sh', '-c', `cat > /etc/netq/netq.yml <<'END'\n${config}END\n`)
    expect(await machine.system('systemctl', 'start', 'cts-backup.service')).toMatchObject({ status: 0 })
    await expectHealthy([machine])
  })

  it('keep configuration and data on upgrade, without restarting Redis', async () => {
    await machine.system('netq', 'config', 'add', 'stats')
    const config = await text('/etc/netq/netq.yml')
    expect(config).toContain('stats: true')
    const redis = await pidOf('netq-redis')
    const auth = await pidOf('cts-auth')
    const agent = await pidOf('netq-agent')
    await machine.install([packageFile('netq-agent'), packageFile('netq-ts')].map(ensureUncompressed), 'dpkg')
    expect(await text('/etc/netq/netq.yml')).toBe(config)
    expect(await text('/var/lib/dpkg/info/netq-agent.conffiles'), 'dpkg would ask').not.toContain('netq.yml')
    expect(await pidOf('netq-redis')).toBe(redis)
    expect(await pidOf('cts-auth')).not.toBe(auth)
    expect(await pidOf('netq-agent')).not.toBe(agent)
    await expectHealthy([machine])
    await serves()
  })

  it('take over the files of a stopped server whose Redis ran as netqd', async () => {
    const files = '/etc/cts/run/redis /var/lib/cts/redis /var/log/cts/cts-redis.log'
    const script = `systemctl stop netq-appliance netq-redis && chown --recursive netqd ${files} &&
      chmod --recursive go= ${files} && systemctl start netq-appliance`
    expect(await machine.system('sh', '-c', script)).toMatchObject({ status: 0 })
    await serves()
    await expect
      .poll(async () => (await machine.system('sh', '-c', REDIS_USER_CHECK)).out)
      .toBe('netq-redis\n')
    await expectHealthy([machine])
  })

  it('lose no log line during rotation', async () => {
    // 200 lines per second, so that the rotations fall in between.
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
    const { out } = await machine.system('stat', '--format=%U:%G %a', '/var/log/cts/cts-redis.log')
    expect(out).toBe('netq-redis:adm 640\n')
  })

  it('keep data and configuration on removal, and nothing on purge', async () => {
    // A fake backup that runs until the removal interrupts it.
    const dropIns = '/run/systemd/system/cts-backup.service.d'
    const slowBackup = `mkdir -p ${dropIns}
      printf '[Service]\\nExecStart=\\nExecStart=/bin/sleep 600\\n' >${dropIns}/slow.conf
      systemctl daemon-reload
      systemctl restart --no-block cts-backup.service`
    expect(await machine.system('sh', '-ec', slowBackup)).toMatchObject({ status: 0 })
    await until('the backup runs', async () => {
      const { out } = await machine.system('systemctl', 'status', 'cts-backup.service')
      return /Main PID: \d+ \(sleep\)/.test(out)
    })
    expect(await machine.system('dpkg', '--remove', 'netq-ts', 'netq-agent')).toMatchObject({ status: 0 })
    await machine.system('rm', '-r', dropIns)
    expect(await processes()).toEqual([])
    expect(await files()).toContain('/etc/cts/secrets.json')
    await expectHealthy([machine])
    expect(await machine.system('dpkg', '--purge', 'netq-ts', 'netq-agent')).toMatchObject({
      status: 0,
      err: '',
    })
    // Debian backs up dpkg's state there daily.
    const left = (await files()).filter((path) => !path.startsWith('/var/backups/') && !before.includes(path))
    expect(left).toEqual([])
    await expectHealthy([machine])
  })

  it('reinstall after a purge', async () => {
    await installOn(machine, 'server')
    await expectHealthy([machine])
    await serves()
  })

  it('leave a Redis that is in use alone, with a notice', async () => {
    expect(await machine.system('dpkg', '--purge', 'netq-ts')).toMatchObject({ status: 0 })
    await machine.system('systemctl', 'enable', '--now', 'redis-server')
    await until('it takes a key', async () => {
      const { out } = await machine.system('redis-cli', 'set', 'somebody', 'uses it')
      return out === 'OK\n'
    })
    const output = await machine.install([ensureUncompressed(packageFile('netq-ts'))], 'dpkg')
    expect(output).toContain('netq-ts: redis-server.service is in use and was left alone')
    expect((await machine.system('redis-cli', 'get', 'somebody')).out).toBe('uses it\n')
  })
}

/** Waits until the machine is a standalone server whose own agent is Fresh. */
async function serves(): Promise<void> {
  await until('the local agent is Fresh', async () => {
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

/** Lists all files except the system's own bookkeeping. */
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
  // Users, backups, support archives and the disabled Debian services are expected to remain.
  const others =
    /^\/etc\/(passwd|group|shadow|gshadow|subuid|subgid)-?$|^\/etc\/rc\d\.d\/|^\/var\/lib\/(redis|influxdb|logrotate)\/|^\/var\/(log\/)?backup(\/|$)|^\/var\/support(\/|$)|^\/var\/log\/cron\.log$/
  return out.split('\n').filter((path) => path !== '' && !others.test(path))
}

/** Lists netq's running processes. */
async function processes(): Promise<string[]> {
  const { out } = await machine.system('ps', '-eo', 'args')
  return out.split('\n').filter((line) => line.includes('/usr/lib/netq/') || line.includes('/etc/cts/'))
}
