import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { buildCommit } from '../../lab/cluster/commit-build.ts'
import { findMachineBlocker } from '../../lab/machines/base-image.ts'
import { VERSION } from '../../src/version.ts'
import { skip } from '../setup/skip.ts'
import { expectHealthy, expectTable } from '../support/ha-guide.ts'
import { MachineCluster, SERVERS } from '../support/machine-cluster.ts'
import { ensureUncompressed, packageFile, saveLogsOnFailure } from '../support/machines.ts'
import { REDIS_USER_CHECK } from '../support/redis-user.ts'
import { until } from '../support/until.ts'

/** By default, release 0.1.0. Its first build, f0105f509, also ran its services as the user netq. */
const FROM_COMMIT = process.env.NETQ_UPGRADE_FROM ?? '4e690275f'
/** Three agents push 40 interfaces each. */
const PUSHED_INTERFACES = 120
const STOP_SERVER = 'sudo systemctl stop netq-appliance cts-auth.socket'

const TITLE = `an upgrade of a stopped cluster from ${FROM_COMMIT}`
const skipReason = findMachineBlocker()
if (skipReason !== undefined) it(TITLE, () => skip(skipReason))
else describe(TITLE, defineTests)

function defineTests(): void {
  let directory: string
  let cluster: MachineCluster
  let before: object[]

  const listServers = () => SERVERS.map((name) => cluster.set.getMachine(name))
  const readInterfaces = async (name: string): Promise<object[]> =>
    JSON.parse(await cluster.run(name, "netq 'agent*' show interfaces json")).link

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), 'm-'))
    cluster = new MachineCluster(directory, buildCommit(FROM_COMMIT))
    await cluster.start()
    await until(
      'all interfaces are stored',
      async () => (await readInterfaces('ts01')).length === PUSHED_INTERFACES,
    )
    await cluster.expectNothingLost()
    await cluster.load.stop()
    before = await readInterfaces('ts01')
  }, 1_800_000)

  afterAll(async () => {
    await cluster?.remove()
    rmSync(directory, { recursive: true, force: true })
  })

  saveLogsOnFailure(() => cluster.set.machines)

  it('forms the cluster again', async () => {
    await Promise.all(SERVERS.map((name) => cluster.run(name, STOP_SERVER)))
    const packages = [packageFile('netq-agent'), packageFile('netq-ts')].map(ensureUncompressed)
    for (const server of listServers()) await server.install(packages)
    for (const server of listServers()) await expectTable(server)
    await expectHealthy(cluster.set.machines)
    for (const name of SERVERS) await expect.poll(() => cluster.readStoreFormat(name)).toBe('2')
  }, 600_000)

  it('has the same rows on every server', async () => {
    for (const name of SERVERS) await expect.poll(() => readInterfaces(name)).toMatchObject(before)
  })

  it('has transferred the files to the users of the services', async () => {
    const find = 'find /etc/cts /var/lib/cts /var/log /run/netq -printf "%u\\n"'
    for (const name of SERVERS) expect(await cluster.run(name, `sudo ${find}`)).not.toMatch(/^netq$/m)
    for (const server of listServers())
      expect((await server.system('sh', '-c', REDIS_USER_CHECK)).out).toBe('netq-redis\nnetq-redis\n')
  })

  it('takes the reports of the upgraded node', async () => {
    await cluster.set.getMachine('switch').install([ensureUncompressed(packageFile('netq-agent'))])
    await expect
      .poll(async () => JSON.parse(await cluster.run('switch', 'netq switch show agents json')).agents)
      .toMatchObject([{ hostname: 'switch', status: 'Fresh', version: VERSION }])
  })
}
