import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { ensureBaseImage, findMachineBlocker } from '../../lab/machines/base-image.ts'
import { EXTERNAL_HOST, GUIDE_HOSTS, MachineSet } from '../../lab/machines/machine-set.ts'
import { skip } from '../setup/skip.ts'
import { expectHealthy, expectTable, type GuideStep, runGuideStep } from '../support/ha-guide.ts'
import { installOn, readLoggedErrors, saveLogsOnFailure } from '../support/machines.ts'
import { SECRET } from '../support/receiver.ts'
import { RemoteReceiver } from '../support/remote-receiver.ts'
import { until } from '../support/until.ts'

const SERVERS = GUIDE_HOSTS.slice(0, 3)
const ADDRESSES = SERVERS.map(({ address }) => address).join(' ')

const blocker = findMachineBlocker()
const receiver = new RemoteReceiver()
let folder = ''
let set: MachineSet

const on = (name: string) => set.getMachine(name)
/** Runs a command as the operator and expects success. @returns its output */
async function operator(name: string, command: string): Promise<string> {
  const { out, err, status } = await on(name).type('cumulus', command)
  expect(`${name}: ${command}: ${status === 0 ? '' : out + err}`).toBe(`${name}: ${command}: `)
  return out
}
const everywhere = (command: string) => Promise.all(SERVERS.map(({ name }) => operator(name, command)))
/** Runs a shell command as root and expects success. @returns its output */
async function root(name: string, line: string): Promise<string> {
  const { out, err, status } = await on(name).system('sh', '-c', line)
  expect(`${name}: ${line}: ${status === 0 ? '' : out + err}`).toBe(`${name}: ${line}: `)
  return out
}

if (blocker !== undefined) it('first hour of a cluster on booted machines', () => skip(blocker))
else describe('first hour of a cluster on booted machines', defineTests)

function defineTests() {
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'm-'))
    set = new MachineSet(`nqt-${process.env.NETQ_TEST_RUN}-`, folder, ensureBaseImage(), SERVERS)
    set.create()
    await Promise.all(set.machines.map((machine) => machine.boot()))
    await Promise.all(set.machines.map((machine) => installOn(machine, 'server')))
    await receiver.start(set.outside, EXTERNAL_HOST.address)
  }, 600_000)

  afterAll(async () => {
    await receiver.stop()
    set?.remove()
    rmSync(folder, { recursive: true, force: true })
  })

  saveLogsOnFailure(() => set.machines)

  it("forms with the guide's commands, and agents report with statistics", async () => {
    const command = `netq config ts add server ${ADDRESSES}`
    for (const { name } of SERVERS)
      await runGuideStep(on(name), { on: name, command, shown: [] } satisfies GuideStep)
    for (const { name } of SERVERS) await expectTable(on(name))
    await everywhere(`netq config add server ${ADDRESSES}`)
    await everywhere('netq config add stats')
    await everywhere('netq config restart agent')
    await until('the agents are Fresh', async () => {
      const out = await operator('ts02', 'netq show agents')
      return SERVERS.every(({ name }) => new RegExp(`^${name} +Fresh `, 'm').test(out))
    })
    await expectHealthy(set.machines)
  })

  it('replicates notifier settings to all servers with restricted file permissions', async () => {
    const webhook = `netq add channel webhook hook url ${receiver.url} secret '${SECRET}'`
    expect(await operator('ts02', webhook)).toContain('The change applies to all 3 servers')
    await operator('ts02', 'netq add filter links rule type Link output hook')
    await operator('ts02', "netq add filter 'no fans' rule type Fan output None")
    for (const { name } of SERVERS) {
      await until(`${name} shows both`, async () => {
        const file = await root(name, 'cat /etc/netq/netq.yml')
        const shown = await operator(name, 'netq show channels')
        if (!file.includes(receiver.url) || !file.includes('no fans')) throw new Error(`netq.yml:\n${file}`)
        if (!/^hook +webhook /m.test(shown) || !/^no fans +type: Fan +None/m.test(shown))
          throw new Error(shown)
        expect(shown).not.toMatch(/could not|remain in effect/)
        return true
      })
      expect(await root(name, "stat --format='%U:%G %a' /etc/netq/netq.yml")).toBe('root:netqd 640\n')
      // An editor may replace the file.
      await root(
        name,
        'cp /etc/netq/netq.yml /root/n && mv /root/n /etc/netq/netq.yml && chmod 644 /etc/netq/netq.yml',
      )
      await until('the services can read it again, and nobody else', async () => {
        return (await root(name, "stat --format='%U:%G %a' /etc/netq/netq.yml")) === 'root:netqd 640\n'
      })
    }
    await until('the active notifier has loaded it', async () => {
      return /^hook .* (ok|nothing sent yet)/m.test(await operator('ts01', 'netq show channels'))
    })
  })

  it('notifies a link down and shows it on every server', async () => {
    const ip = (line: string) => {
      const [command = '', ...words] = [...set.enterNetwork('ts03'), 'ip', ...line.split(' ')]
      execFileSync(command, words)
    }
    ip('link add swp9 type veth peer name far')
    for (const name of ['far', 'swp9']) ip(`link set ${name} up`)
    await until('it is seen', async () =>
      /^ts03 +swp9 .* up /m.test(await operator('ts01', 'netq show interfaces')),
    )
    ip('link set far down')
    await receiver.waitForEvent('the link event is received', /ts03 swp9: state changed from \S+ to down/)
    for (const { name } of SERVERS) {
      await until(`${name} shows it`, async () =>
        /^ts03 +swp9 .* down /m.test(await operator(name, 'netq ts03 show interfaces')),
      )
    }
  })

  it('fails over and notifies when the master is killed', async () => {
    await on('ts01').system('systemctl', 'kill', '--signal=SIGKILL', 'netq-redis')
    await receiver.waitForEvent('the failover event is received', /^CLUSTER: the master changed from/)
    for (const { name } of SERVERS) await expectTable(on(name))
    await expectHealthy(set.machines)
  })

  it('shows interface statistics', async () => {
    await until(
      'samples have come',
      async () => {
        const { out } = await on('ts02').type('cumulus', 'netq ts03 show interface-stats')
        return /^ts03 +eth0 /m.test(out)
      },
      90_000,
    )
  })

  it('backs up and restores a running cluster', async () => {
    await operator('ts03', 'sudo cts-backup')
    const [, file = ''] =
      /(appendonly\.aof_\S+\.gz)/.exec(await operator('ts03', 'netq config ts show backups')) ?? []
    expect(await operator('ts03', `netq config ts restore ${file} yes`)).toMatch(
      new RegExp(`Restored ${file} on 10.0.0.5, 10.0.0.6`),
    )
    for (const { name } of SERVERS) await expectTable(on(name))
    await until('the agents are Fresh', async () => {
      const out = await operator('ts02', 'netq show agents')
      return SERVERS.every(({ name }) => new RegExp(`^${name} +Fresh `, 'm').test(out))
    })
    // Run the timer's backup on every server.
    for (const { name } of SERVERS)
      expect(await on(name).system('systemctl', 'start', 'cts-backup.service')).toMatchObject({ status: 0 })
  })

  it('creates a complete support archive without secrets', async () => {
    const archive = (await operator('ts03', 'sudo cts-support')).split('\n')[0]!
    const texts = await root('ts03', `tar -xzOf ${archive}`)
    expect(texts).toContain('notifier-integrations')
    for (const secret of [SECRET, receiver.url]) expect(texts).not.toContain(secret)
    const missing = texts.split('\n').filter((line) => line.startsWith('Could not be collected'))
    expect(missing.filter((line) => !/ss is not installed/.test(line))).toEqual([])
  })

  it('runs services unprivileged, with access to their own files only', async () => {
    const netqd = (line: string) => on('ts02').system('runuser', '--user', 'netqd', '--', 'sh', '-c', line)
    expect((await netqd('id -Gn')).out).toBe('netqd\n')
    const refused = await netqd('netq config ts del server yes')
    expect(refused).toMatchObject({ status: 1, out: '' })
    expect(refused.err).toContain('netq config ts del server requires root or membership in the netq group')
    const readable = async (who: string) => {
      const files =
        '/etc/cts/*.json /etc/cts/identity.key /etc/cts/door/* /etc/cts/key/* /etc/cts/run/*.json /etc/netq/netq.yml'
      return (await root('ts02', `for f in ${files}; do runuser -u ${who} -- test ! -r $f || echo $f; done`))
        .trim()
        .split('\n')
    }
    expect(await readable('netqd')).toEqual([
      '/etc/cts/door/door.pem',
      '/etc/cts/door/generated.pem',
      '/etc/cts/key/secrets.key',
      '/etc/cts/run/services.json',
      '/etc/netq/netq.yml',
    ])
    expect(await readable('cumulus')).toEqual([''])
    const seenBy = (unit: string, folder: string) =>
      root('ts03', `ls /proc/$(systemctl show --value --property MainPID ${unit})/root${folder} 2>&- || true`)
    const units = ['netqd', 'netq-gui', 'netq-notifier', 'netq-history', 'netq-stats-pushd', 'netq-influxdb']
    const seeing = async (folder: string) => {
      const all = [...units, 'netq-redis', 'netq-sentinel']
      const seen = await Promise.all(all.map((unit) => seenBy(unit, folder)))
      return all.filter((_, i) => seen[i] !== '')
    }
    expect(await seeing('/etc/cts/run/redis')).toEqual(['netq-redis', 'netq-sentinel'])
    expect(await seeing('/etc/cts/door')).toEqual(['netqd', 'netq-gui'])
    expect(await seeing('/etc/cts/key')).toEqual(['netqd', 'netq-notifier'])
    // No service may reach hidden files through another's /proc/<pid>/root.
    for (const unit of units) {
      const pid = (of: string) => `$(systemctl show --value --property MainPID ${of})`
      const own = unit === 'netqd' ? '--mount' : '--mount --user'
      const as = `nsenter --target ${pid(unit)} ${own} --setuid $(id -u netqd) --setgid $(id -g netqd)`
      const look = `${as} sh -c "id -un; ls /proc/${pid('netq-redis')}/root/etc/cts/run/redis 2>&-; true"`
      expect(await root('ts03', look), unit).toBe('netqd\n')
    }
    // Backups contain the receivers' secrets.
    expect(await seeing('/var/log/backup')).toEqual([])
    expect(await root('ts03', 'ls /var/log/backup')).toContain('appendonly.aof')
    for (const { name } of SERVERS) {
      // Finds files that root created in the services' directories.
      const folders = '/var/lib/cts/history /var/lib/cts/scratch /var/log/backup /var/backup'
      expect(await root(name, 'find /etc/cts/run/redis /var/lib/cts/redis ! -user netq-redis')).toBe('')
      expect(await root(name, `find ${folders} ! -user netqd`)).toBe('')
      const { out } = await on(name).system('ps', '-eo', 'user:20,args')
      const asRoot = out
        .split('\n')
        .filter((line) => /^root .*(redis-server|influxd|netqd\.js|netq-(notifier|history)\.js)/.test(line))
      expect(asRoot).toEqual([])
    }
  })

  it('logs no error', async () => {
    await expectHealthy(set.machines)
    for (const machine of set.machines) {
      expect(`${machine.name}: ${await readLoggedErrors(machine)}`).toBe(`${machine.name}: `)
      const refused = await root(
        machine.name,
        "journalctl --quiet --unit='netq*' --unit='cts-*' | grep -E 'EACCES|EROFS|EPERM' || true",
      )
      expect(`${machine.name}: ${refused}`).toBe(`${machine.name}: `)
    }
  })
}
