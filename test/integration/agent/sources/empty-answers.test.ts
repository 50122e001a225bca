import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, vi } from 'vitest'
import { readTableSource } from '../../../../src/agent/sources/read-source.ts'
import { readViaVtysh } from '../../../../src/agent/sources/vtysh-wrapper.ts'
import { bgpSummarySource } from '../../../../src/collect/linux/routing/bgp.ts'
import { createTempDir } from '../../../support/agent/helpers.ts'
import { getLinuxTable } from '../../../support/tables/fixtures.ts'

const { signal } = new AbortController()

function installFake(name: string, script: string): void {
  const directory = createTempDir()
  writeFileSync(join(directory, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 })
  vi.stubEnv('PATH', directory)
}

it.each([
  ['% BGP instance not found', 'output'],
  ['% Command failed', 'failed'],
])('reads a vtysh wrapper that exits with 1 after %j', async (text, kind) => {
  installFake('vtysh', `echo '${text}'; exit 1`)
  expect(await readViaVtysh(bgpSummarySource, 60_000, signal)).toMatchObject({ kind })
})

it.each([
  ['Error: Rule family not supported.', { kind: 'output', text: '[]' }],
  ['Cannot open netlink socket: Permission denied', { kind: 'failed' }],
])('reads the rules after ip fails with %j', async (text, result) => {
  installFake('ip', `echo '${text}' >&2; exit 2`)
  expect(await readTableSource(getLinuxTable('rule').sources[1]!, 60_000, signal)).toMatchObject(result)
})
