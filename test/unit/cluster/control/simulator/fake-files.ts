import { deriveSecrets } from '../../../../../src/base/config/secrets.ts'
import type { InstallPaths } from '../../../../../src/base/platform/paths.ts'
import type { KeyFiles } from '../../../../../src/cluster/control/act/cluster-key-store.ts'
import type { RedisFiles } from '../../../../../src/cluster/control/environment.ts'
import type { FakeProcess } from './fake-process.ts'
import { EMPTY } from './redis.ts'

/* Fakes of the files of cts-auth, on a ModelServer's disk. Each atomic write is a step. */

const SAFETY_COPY_MS = 300

export function createFakeStateDisk(process: FakeProcess, paths: InstallPaths) {
  const { disk } = process.server
  return {
    exists: () => disk.stateText !== undefined,
    read: (path: string) => (path === paths.clusterState ? disk.stateText : disk.stateCopyText),
    write: (_: string, text: string) =>
      process.runStep('write cluster.json', () => {
        disk.stateText = text
        disk.state = JSON.parse(text)
      }),
    // Not a step: a copy that is newer than an intact cluster.json is overwritten at the next start.
    writeCopy: (_: string, text: string) => {
      process.requireAlive()
      disk.stateCopyText = text
    },
    quarantine: () => '',
  }
}

export function createFakeKeyFiles(process: FakeProcess): KeyFiles {
  const { disk, world } = process.server
  const readKeyring = (prefix: string) => (disk.keyring?.prefix === prefix ? disk.keyring.content : undefined)
  return {
    ensureSecrets: () => {
      const first = deriveSecrets(disk.firstKey)
      const keyring = readKeyring(first.prefix)
      return keyring ? deriveSecrets(disk.firstKey, keyring) : first
    },
    readKeyring,
    quarantineKeyring: () => {},
    writeFirstKey: (key) => {
      process.runStep('write secrets.json', () => {
        disk.firstKey = key
        world.recordKnownKey(disk.identity, key)
      })
      if (disk.keyring) process.runStep('remove keyring.json', () => delete disk.keyring)
    },
    writeKeyring: (prefix, content) =>
      process.runStep(`write keyring.json${content.next ? ' with the next key' : ''}`, () => {
        disk.keyring = { prefix, content }
        for (const key of [content.active.key, content.next?.key, content.previous])
          if (key !== undefined) world.recordKnownKey(disk.identity, key)
      }),
    // The model has no services that read them.
    writeServiceSecrets: () => {},
  }
}

export function createFakeRedisFiles(process: FakeProcess): RedisFiles {
  const { server } = process
  const { disk, world } = server
  const moveDataToArchive = () =>
    process.runStep('archive the data', () => {
      if (server.redis) world.fault(`${server.ip} moved the data of a running Redis`)
      disk.data = EMPTY
      return 'the archive'
    })
  return {
    checkData: async () => {},
    prepareRedis: async (secrets, params) =>
      process.runStep('write redis.conf', () => {
        disk.redisConfig = { ...params, secrets }
      }),
    prepareSentinel: async (secrets, params) =>
      process.runStep('write sentinel.conf', () => {
        disk.sentinelConfig = { ...params, secrets }
      }),
    readSentinelEpochs: () => disk.sentinelConfig ?? { epoch: 0, votedEpoch: 0 },
    handOver: async () => {},
    updatePeerCaBundle: () => false,
    findAofProblem: async () => undefined,
    moveDataToArchive,
    giveUpData: moveDataToArchive,
    hardLinkDataToArchive: () => process.runStep('link the data to the archive', () => 'the archive'),
    writeSafetyCopy: async () => {
      const { redis } = server
      const data = redis?.data
      await process.sleep(SAFETY_COPY_MS)
      if (!data || server.redis !== redis) throw new Error('Redis stopped')
      return process.runStep('write the safety copy', () => {
        disk.safetyCopy = data
        return 'the archive'
      })
    },
  }
}
