import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { progressSteps } from '../../../../src/base/messages/progress.ts'
import { replaceFile } from '../../../../src/base/platform/files.ts'
import { resolvePaths } from '../../../../src/base/platform/paths.ts'
import { prepareSingleLine } from '../../../../src/cluster/api/commands/join-lines.ts'
import { JOIN_SCRIPT } from '../../../../src/cluster/definitions/server-join.ts'
import { ClusterState } from '../../../../src/cluster/peers/cluster-state.ts'
import { JoinTokenFile } from '../../../../src/cluster/peers/join-tokens.ts'
import { VERSION } from '../../../../src/version.ts'
import { createSelfSigned } from '../../../support/notifier/certificate.ts'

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
