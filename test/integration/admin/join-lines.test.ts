import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { prepareSingleLine } from '../../../src/admin/cluster/join-lines.ts'
import { replaceFile } from '../../../src/base/platform/files.ts'
import { resolvePaths } from '../../../src/base/platform/paths.ts'
import { VERSION } from '../../../src/base/version.ts'
import { ClusterState } from '../../../src/cluster/peers/cluster-state.ts'
import { JoinTokenFile } from '../../../src/cluster/peers/join-tokens.ts'
import { JOIN_SCRIPT } from '../../../src/protocol/cluster/server-join.ts'
import { progressSteps } from '../../../src/protocol/messages/progress.ts'
import { createSelfSigned } from '../../support/notifier/certificate.ts'

test('a request that its client has abandoned does not replace the printed line', async () => {
  const paths = resolvePaths(mkdtempSync(join(tmpdir(), 'join-')))
  onTestFinished(() => rmSync(paths.root, { recursive: true }))
  replaceFile(join(paths.downloads, JOIN_SCRIPT), `#!/bin/sh\nVERSION=${VERSION}\n`)
  replaceFile(paths.generatedCertificate, String(createSelfSigned().cert))
  const state = new ClusterState(paths)
  state.setDesired({
    order: ['10.0.0.5', '10.0.0.6', '10.0.0.7'],
    clusterId: '',
    generation: 0,
    formed: false,
  })
  const fakeDeps = {
    paths,
    self: '10.0.0.5',
    state,
    controller: { report: async () => ({ ip: '10.0.0.5' }), pollPeers: async () => new Map(), wakeUp() {} },
  }
  const run = await prepareSingleLine(fakeDeps as never, '10.0.0.6', 60_000)
  const printed: string[] = []
  for (const isConnected of [true, false])
    await run(
      (step) => printed.push(progressSteps.format(step)),
      () => isConnected,
    )
  const [token = ''] = /join_\S+/.exec(printed.join('\n')) ?? []
  expect(new JoinTokenFile(paths.joinTokens).find(token)).toMatchObject({ address: '10.0.0.6' })
  expect(state.needsJoinLine('10.0.0.6')).toBe(true)
})
