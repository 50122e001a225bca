import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest'
import { findNetworkBlocker, LabNetwork } from '../../../../lab/cluster/netns.ts'
import { spawnCommand } from '../../../../lab/cluster/run-cli.ts'
import { HangingShares } from '../../../../lab/faults/testbed/hanging-shares.ts'
import { startNameServers } from '../../../../lab/faults/testbed/name-server.ts'
import { HOSTS_FILE_NAME, prepareResolverFiles } from '../../../../lab/faults/testbed/resolver-files.ts'
import { skip } from '../../../setup/skip.ts'
import { until } from '../../../support/until.ts'

const ADDRESS = '10.99.1.5'
const blocker = findNetworkBlocker()
let folder: string

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'f-'))
})
afterEach(() => rmSync(folder, { recursive: true, force: true }))

test('name servers that hang stop every lookup but that of the pager, and the host keeps its files', async () => {
  if (blocker !== undefined) skip(blocker)
  const network = new LabNetwork(`nqt-${process.env.NETQ_TEST_RUN}-names-`, [
    { name: 'ts01', address: ADDRESS },
  ])
  onTestFinished(() => network.remove())
  network.create()
  const nameServers = await startNameServers(network.inside(ADDRESS))
  onTestFinished(() => {
    for (const nameServer of nameServers) nameServer.stop()
  })
  const prefix = [...network.inside(ADDRESS), ...prepareResolverFiles(join(folder, 'etc'))]
  const lookUp = (name: string) => spawnCommand([...prefix, 'getent', 'ahosts', name], process.env).done

  expect((await lookUp('tickets')).out).toMatch(/^127\.0\.0\.1 +STREAM tickets\.lab\.test/)
  expect((await lookUp('tickets.other.test')).status).toBe(2)

  for (const nameServer of nameServers) nameServer.isHanging = true
  expect((await lookUp(HOSTS_FILE_NAME)).out).toMatch(/^127\.0\.0\.1 /)
  expect(nameServers[0]!.ignoredQueries).toBe(0)
  void lookUp('chat.lab.test')
  await until('the query is ignored', () => nameServers[0]!.ignoredQueries > 0)
  expect(readFileSync('/etc/hosts', 'utf8')).not.toContain(HOSTS_FILE_NAME)
})

test('an access to a share waits until its release, which uncovers the files', async () => {
  if (blocker !== undefined) skip(blocker)
  if (!existsSync('/dev/fuse')) skip('needs FUSE')
  writeFileSync(join(folder, 'backup'), '')
  const shares = new HangingShares()
  shares.hang(folder)
  const listing = readdir(folder).catch(() => 'failed')
  const early = await Promise.race([listing, delay(200, 'waiting')])
  await shares.release()
  expect([early, await listing]).toEqual(['waiting', 'failed'])
  expect(readdirSync(folder)).toEqual(['backup'])
})
