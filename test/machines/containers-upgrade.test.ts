import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { buildCommit } from '../../lab/cluster/commit-build.ts'
import { spawnCommand } from '../../lab/cluster/run-cli.ts'
import { findEngineBlocker } from '../../lab/containers/engine.ts'
import { findMachineBlocker } from '../../lab/machines/base-image.ts'
import { VERSION } from '../../src/base/version.ts'
import { skip } from '../setup/skip.ts'
import {
  CONTAINER_FILES,
  Container,
  type ContainerHost,
  ContainerLab,
  expectSuccess,
  printContainerLogsOnFailure,
} from '../support/containers.ts'
import { LAST_RELEASE } from '../support/release.ts'
import { enrollByToken, hardenLastRelease, spoolInterface } from '../support/upgrade.ts'

const TITLE = `an upgrade of containers from ${LAST_RELEASE.version}`
const skipReason = findEngineBlocker() ?? findMachineBlocker()
if (skipReason !== undefined) it(TITLE, () => skip(skipReason))
else describe.each(['rolling', 'stopped'] as const)(`${TITLE}, %s`, { timeout: 300_000 }, defineTests)

function defineTests(way: 'rolling' | 'stopped'): void {
  let lab: ContainerLab
  let first: ContainerHost
  /** The agent `switch`, which monitors the first host. */
  let node: Container

  async function startServer(host: ContainerHost, tag: string): Promise<void> {
    host.variables.NETQ_IMAGE = `netq-server:${tag}`
    await host.compose('up', '--detach')
  }

  async function startNode(tag: string): Promise<void> {
    const servers = lab.hosts.map(({ address }) => address).join(' ')
    const options = `--detach --name=${node.name} --hostname=switch --network=host --volume=agent:/data`
    const argv = [...options.split(' '), `--env=NETQ_SERVERS=${servers}`, `netq-agent:${tag}`]
    await expectSuccess(first.engine.docker('run', ...argv))
  }

  function checkUpgrade(image = 'netq-server:latest') {
    const environment = { PATH: process.env.PATH, DOCKER_HOST: `unix://${first.engine.socket}` }
    return spawnCommand([join(CONTAINER_FILES, 'check-upgrade'), image], environment).done
  }

  beforeAll(async () => {
    const release = buildCommit(LAST_RELEASE.commit)
    lab = new ContainerLab(3, release)
    first = lab.hosts[0]!
    node = new Container(first.engine, 'switch')
    await lab.start()
    // An upgrade keeps the host's Compose file.
    for (const host of lab.hosts) host.composeFile = join(release.checkout, 'packaging/container/compose.yml')
    await Promise.all(lab.hosts.map((host) => startServer(host, 'previous')))
    await lab.waitForCluster()
    await startNode('previous')
    await first.waitForOutput('netq show agents', /^switch +Fresh /m)
    lab.load.start()
    await lab.load.waitForWrites()
  }, 900_000)
  afterAll(() => lab?.remove())
  printContainerLogsOnFailure(() => lab)

  if (way === 'rolling') {
    it('is refused by the check, which names the agent and a console user', async () => {
      await first.run('useradd alice && useradd --groups netq bob')
      for (const user of ['alice', 'bob']) {
        await first.run(`echo ${user}:s3cret | chpasswd`)
        await expect.poll(() => lab.logIn(first.address, user, 's3cret')).toBe(200)
      }
      await first.waitForOutput('netq show audit user bob', /console login/)
      const { out, status } = await checkUpgrade()
      expect(out).toMatch(/would split the cluster.*compose stop.*cannot log in: switch\n/s)
      expect([status, out.match(/adduser .*/g)]).toEqual([1, ['adduser alice netq-reader']])
      expect(await checkUpgrade('netq-agent:latest')).toMatchObject({ status: 2 })
    })

    it('does not start an unchecked image, and the previous one runs again', async () => {
      const host = lab.hosts[2]!
      await startServer(host, 'latest')
      await expect.poll(() => host.readLogs()).toMatch(/would split the cluster.*the upgrade was refused/s)
      expect(await host.readLogs()).not.toContain('starting version')
      await startServer(host, 'previous')
      await lab.waitForCluster()
    })

    it('replaces one server at a time once the cluster is hardened', async () => {
      const onServer = (command: string) => first.run(`netq ${command}`)
      await enrollByToken(onServer, (command) => node.run(`netq ${command}`))
      await hardenLastRelease(onServer)
      expect(await checkUpgrade()).toMatchObject({ status: 0, out: expect.stringContaining('adduser alice') })
      for (const host of lab.hosts) {
        await startServer(host, 'latest')
        await lab.waitForCluster()
        await lab.load.waitForWrites()
      }
      await first.waitForOutput('netq show agents', /^switch +Fresh /m)
    })
  } else {
    it('replaces the stopped servers', async () => {
      await lab.composeAll('stop')
      for (const host of lab.hosts) await startServer(host, 'latest')
      await lab.waitForCluster()
      await lab.load.waitForWrites()
    })
  }

  it('keeps the changes of the agent switch through its own upgrade', async () => {
    await spoolInterface('spooled0', lab.network.inside(first.address), (script) => node.run(script))
    for (const command of ['stop', 'rm']) await expectSuccess(first.engine.docker(command, node.name))
    await startNode('latest')
    await first.waitForOutput('netq switch show agents', new RegExp(`^switch +Fresh .* ${VERSION} `, 'm'))
    await first.waitForOutput('netq switch show interfaces changes', /spooled0/)
  })

  it('has lost and duplicated no change, and runs the new release', async () => {
    await lab.expectNothingLost()
    for (const host of lab.hosts) expect(await host.run('netq --version')).toBe(`netq ${VERSION}\n`)
  })
}
