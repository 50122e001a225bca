import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { expect, onTestFinished, test } from 'vitest'
import { AofSnapshot } from '../../../../src/cluster/backup/aof-snapshot.ts'
import { createTempDir } from '../../../support/agent/helpers.ts'
import { startStore } from '../../../support/redis.ts'

test('a snapshot waits for the rewrite that follows a full sync, instead of copying the old files', async () => {
  const { admin, stop } = await startStore()
  onTestFinished(stop)
  // A full sync turns the append-only file off and on in the same way.
  await admin.config('SET', 'appendonly', 'no')
  await admin.set('synced-key', '1')
  await admin.config('SET', 'rdb-key-save-delay', '300000')
  await admin.config('SET', 'appendonly', 'yes')
  const [, directory] = (await admin.config('GET', 'dir')) as string[]
  const snapshot = await AofSnapshot.openWhenFlushed(admin, directory!)
  const path = join(createTempDir(), 'copy.gz')
  await snapshot.writeTo(path, '2').finally(() => snapshot.close())
  expect(gunzipSync(readFileSync(path)).includes('synced-key')).toBe(true)
})
