import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { buildCommit } from '../../lab/cluster/commit-build.ts'
import { findMachineBlocker } from '../../lab/machines/base-image.ts'
import { VERSION } from '../../src/base/version.ts'
import { skip } from '../setup/skip.ts'
import { expectHealthy, expectTable } from '../support/ha-guide.ts'
import { MachineCluster, SERVERS } from '../support/machine-cluster.ts'
import { ensureUncompressed, packageFile, saveLogsOnFailure } from '../support/machines.ts'
import { REDIS_USER_CHECK } from '../support/redis-user.ts'
import { LAST_RELEASE } from '../support/release.ts'
import { until } from '../support/until.ts'
import { spoolInterface } from '../support/upgrade.ts'

/** By default also release 0.1.0. Its first build, f0105f509, ran its services as the user netq. */
const FROM_COMMITS = [LAST_RELEASE.commit, process.env.NETQ_UPGRADE_FROM ?? '4e690275f']
/** Three agents push 40 interfaces each. */
const PUSHED_INTERFACES = 120
const STOP_SERVER = 'sudo systemctl stop netq-appliance cts-auth.socket'

const TITLE = 'an upgrade of a stopped cluster'
const skipReason = findMachineBlocker()
if (skipReason !== undefined) it(TITLE, () => skip(skipReason))
else describe.each(FROM_COMMITS)(`${TITLE} from %s`, defineTests)

function defineTests(commit: string): void {
  /** Only then do the pushing agents work with the upgraded servers. */
  const isLastRelease = commit === LAST_RELEASE.commit
  let directory: string
  let cluster: MachineCluster
  let before: object[]

  const listServers = () => SERVERS.map((name) => cluster.set.getMachine(name))
  const listPackages = () => [packageFile('netq-agent'), packageFile('netq-ts')].map(ensureUncompressed)
  const readInterfaces = async (name: string): Promise<object[]> =>
    JSON.parse(await cluster.run(name, "netq 'agent*' show interfaces json")).link

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), 'm-'))
    cluster = new MachineCluster(directory, buildCommit(commit))
    await cluster.start()
    await until(
      'all interfaces are stored',
      async () => (await readInterfaces('ts01')).length === PUSHED_INTERFACES,
    )
    if (isLastRelease) return
    await cluster.expectNothingLost()
    await cluster.load.stop()
    before = await readInterfaces('ts01')
  }, 1_800_000)

  afterAll(async () => {
    await cluster?.remove()
    rmSync(directory, { recursive: true, force: true })
  })

  saveLogsOnFailure(() => cluster.set.machines)

  it('is refused while one other server runs, also on a stopped server', async () => {
    await Promise.all(['ts01', 'ts02'].map((name) => cluster.run(name, STOP_SERVER)))
    const refusal = cluster.set.getMachine('ts01').install(listPackages())
    await expect(refusal).rejects.toThrow(/would split the cluster.*\n {2}10\.0\.0\.7 runs [^\n]*\nnetq /s)
    expect(await cluster.run('ts01', 'sudo dpkg --audit; netq --version')).not.toContain(VERSION)
  })

  it('forms the cluster again', async () => {
    await Promise.all(SERVERS.map((name) => cluster.run(name, STOP_SERVER)))
    await spoolInterface('spooled0', cluster.set.enterNetwork('switch'), (script) =>
      cluster.run('switch', `sudo ${script}`),
    )
    for (const server of listServers()) await server.install(listPackages())
    for (const server of listServers()) await expectTable(server)
    await expectHealthy(cluster.set.machines)
    for (const name of SERVERS) await expect.poll(() => cluster.readStoreFormat(name)).toBe('2')
  }, 600_000)

  if (isLastRelease)
    it('gets the agents that can log in back, with every change that they made meanwhile', async () => {
      await cluster.load.waitForWrites()
      await cluster.expectNothingLost()
    })
  else
    it('has the same rows on every server', async () => {
      for (const name of SERVERS) await expect.poll(() => readInterfaces(name)).toMatchObject(before)
    })

  it('has transferred the files to the users of the services', async () => {
    const find = 'find /etc/cts /var/lib/cts /var/log /run/netq -printf "%u\\n"'
    for (const name of SERVERS) expect(await cluster.run(name, `sudo ${find}`)).not.toMatch(/^netq$/m)
    for (const server of listServers())
      expect((await server.system('sh', '-c', REDIS_USER_CHECK)).out).toBe('netq-redis\nnetq-redis\n')
  })

  it('takes the spool of the upgraded node, which reads once it is accepted', async () => {
    const node = cluster.set.getMachine('switch')
    await node.install([ensureUncompressed(packageFile('netq-agent'))])
    await expect
      .poll(async () => JSON.parse(await cluster.run('ts01', 'netq switch show agents json')).agents)
      .toMatchObject([{ hostname: 'switch', status: 'Fresh', version: VERSION }])
    await cluster.waitForOutput('ts01', 'netq switch show interfaces changes', /spooled0/)
    expect((await node.type('cumulus', 'netq show agents')).err).toContain('netq accept agent switch')
    await cluster.acceptHost('switch')
    await cluster.waitForOutput('switch', 'netq switch show agents', /^switch +Fresh /m)
  })
}
