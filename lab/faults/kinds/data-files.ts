import {
  copyFileSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import {
  AOF_DIRECTORY,
  AOF_MANIFEST,
  isIncrement,
  parseAofManifest,
  readAofManifest,
} from '../../../src/store/aof/format.ts'
import { SYNCED_POSITION_FILE } from '../../../src/store/aof/synced-position.ts'
import type { LabServer } from '../../cluster/server.ts'
import { CONVERGENCE_TIMEOUT_MS } from '../checkers/convergence.ts'
import type { Random } from '../random.ts'
import type { Testbed } from '../testbed/testbed.ts'
import { failRewrites } from './disks.ts'
import { activeFault, type Fault } from './fault.ts'

/** Time for a few flushes, which notice and record a change of the files. */
const FLUSHES_MS = 3000

const toPath = ({ paths }: LabServer, name = '') => join(paths.redisData, AOF_DIRECTORY, name)
const listFiles = (server: LabServer) => parseAofManifest(readAofManifest(toPath(server)))

const FILES: Readonly<Record<string, (server: LabServer) => string>> = {
  'the base': (server) => listFiles(server)[0]!,
  'the increment': (server) => listFiles(server).at(-1)!,
  'the manifest': () => AOF_MANIFEST,
  'the synced position': () => SYNCED_POSITION_FILE,
}

const DAMAGES = {
  deleted: (path: string) => rmSync(path),
  emptied: (path: string) => truncateSync(path),
  zeroed: (path: string) => writeFileSync(path, Buffer.alloc(statSync(path).size), { flag: 'r+' }),
  'replaced by a copy': (path: string) => {
    copyFileSync(path, `${path}.copy`)
    renameSync(`${path}.copy`, path)
  },
}

/** Damages the files of one running server or of all. Half of the time they are all deleted. */
async function damageRunningServers(testbed: Testbed, random: Random) {
  await testbed.waitForConvergence(CONVERGENCE_TIMEOUT_MS)
  const victim = await testbed.pickVictim(random)
  const isAll = random.next() < 0.5
  const servers = isAll ? testbed.memberServers : [victim.server]
  const [file, findName] = random.pick(Object.entries(FILES))
  const [how, damage] = random.pick(Object.entries(DAMAGES))
  const deleteFiles = (server: LabServer) => {
    for (const name of listFiles(server)) rmSync(toPath(server, name))
  }
  const damageFile = (server: LabServer) => damage(toPath(server, findName(server)))
  const { what, apply } = random.pick([
    { what: 'the append-only files deleted', apply: deleteFiles },
    {
      what: 'the directory deleted',
      apply: (server: LabServer) => rmSync(toPath(server), { recursive: true }),
    },
    { what: `${file} ${how}`, apply: damageFile },
    { what: `${file} ${how}`, apply: damageFile },
  ])
  for (const server of servers) apply(server)
  return { servers, target: `${what} on ${isAll ? 'all' : victim.label}` }
}

const lostFiles: Fault = {
  kind: 'lost data files',
  weight: 1,
  hold: [FLUSHES_MS, 8000],
  held: 'latent',
  exclusive: 'until the files are written again, the data is only in memory',
  async begin(testbed, random) {
    const { target } = await damageRunningServers(testbed, random)
    return activeFault(target, () => testbed.waitForRepair())
  },
}

/** One server loses power at once. All three do when the status calls them safe again. */
const lostFilesAndPower: Fault = {
  kind: 'lost data files and a power loss',
  weight: 1,
  hold: [0, 5000],
  exclusive: lostFiles.exclusive!,
  async begin(testbed, random) {
    const { servers, target } = await damageRunningServers(testbed, random)
    if (servers.length > 1) {
      await delay(FLUSHES_MS)
      await testbed.waitForConvergence(CONVERGENCE_TIMEOUT_MS)
    }
    const powerOn = await testbed.powerOff(servers)
    return activeFault(target, async () => {
      for (const server of servers) await powerOn(server)
      await testbed.waitForRepair()
    })
  },
}

const findEarlierIncrement = (server: LabServer) => toPath(server, listFiles(server).find(isIncrement))

const DAMAGES_AT_REST: Readonly<Record<string, (server: LabServer) => void>> = {
  'an earlier increment emptied': (server) => DAMAGES.emptied(findEarlierIncrement(server)),
  'an earlier increment zeroed': (server) => DAMAGES.zeroed(findEarlierIncrement(server)),
  'an earlier increment altered': (server) => {
    const path = findEarlierIncrement(server)
    writeFileSync(path, readFileSync(path, 'latin1').replaceAll('agent1', 'agent9'), 'latin1')
  },
  'the synced position zeroed and the increment emptied': (server) => {
    DAMAGES.zeroed(toPath(server, SYNCED_POSITION_FILE))
    DAMAGES.emptied(findEarlierIncrement(server))
  },
  'the record of owed data corrupt': ({ paths }) => writeFileSync(paths.redisOwed, '\0'.repeat(40)),
}

/** A failed rewrite leaves two increments. The server then loses power, and boots with damaged files. */
const damagedFiles: Fault = {
  kind: 'damaged data files',
  weight: 1,
  hold: [0, 5000],
  exclusive: 'only the other two servers have the writes that this one loses',
  async begin(testbed, random) {
    await testbed.waitForConvergence(CONVERGENCE_TIMEOUT_MS)
    const { server, label } = await testbed.pickVictim(random)
    const [what, damage] = random.pick(Object.entries(DAMAGES_AT_REST))
    const allowRewrites = await failRewrites(testbed, server)
    await delay(FLUSHES_MS)
    const powerOn = await testbed.powerOff([server], () => () => {
      allowRewrites()
      damage(server)
    })
    return activeFault(`${what} on ${label}`, async () => {
      await powerOn(server)
      await testbed.waitForRepair()
    })
  },
}

export const dataFileFaults: readonly Fault[] = [lostFiles, lostFilesAndPower, damagedFiles]
