import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { resolvePaths } from '../../../../src/base/platform/paths.ts'
import {
  nameStandaloneServer,
  saveReachableAddress,
} from '../../../../src/cluster/peers/reachable-address.ts'
import { createUnknownHealth } from '../../../../src/protocol/cluster/health.ts'

test('the status names a standalone server by the address that setup was given, and keeps its facts', () => {
  const paths = resolvePaths(mkdtempSync(join(tmpdir(), 'address-')))
  onTestFinished(() => rmSync(paths.root, { recursive: true }))
  saveReachableAddress(paths, '192.0.2.5')
  const reason = {
    code: 'not-ok',
    facts: { server: '127.0.0.1' },
    sentence: '127.0.0.1: 127.0.0.1:6379 is down',
  }
  expect(nameStandaloneServer(createUnknownHealth(reason), paths).reasons).toEqual([
    { ...reason, sentence: '192.0.2.5: 127.0.0.1:6379 is down' },
  ])
})
