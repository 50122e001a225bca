import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { createSystemdSupervisor, findSystemSlice } from '../../../../src/base/platform/daemon/systemd.ts'

/** A fake systemctl, whose unit is activating for the first two calls. */
const FAKE_SYSTEMCTL = `#!/bin/sh
echo "$1" >>"$0.calls"
if [ "$(wc -l <"$0.calls")" -le 2 ]; then echo ActiveState=activating; else echo ActiveState=active; fi
`

test('a stop lets a start that is in progress finish', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'systemctl-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  writeFileSync(join(directory, 'systemctl'), FAKE_SYSTEMCTL, { mode: 0o755 })
  vi.stubEnv('PATH', `${directory}:${process.env.PATH}`)
  vi.useFakeTimers({ toFake: ['performance'] })
  await createSystemdSupervisor().stop('sentinel')
  expect(readFileSync(join(directory, 'systemctl.calls'), 'utf8')).toMatch(/^(show\n){3}stop\n/)
})

test.each([
  ['cgroup v2', '0::/system.slice/cts-auth.service\n', '/sys/fs/cgroup/system.slice'],
  [
    'cgroup v1',
    '1:name=systemd:/system.slice/cts-auth.service\n0::/\n',
    '/sys/fs/cgroup/systemd/system.slice',
  ],
  [
    'a container that sees the cgroup v1 of its host',
    '1:name=systemd:/system.slice/ts01.scope/system.slice/cts-auth.service\n',
    '/sys/fs/cgroup/systemd/system.slice/ts01.scope/system.slice',
  ],
  [
    'a login shell with cgroup v1',
    '1:name=systemd:/user.slice/session-1.scope\n',
    '/sys/fs/cgroup/system.slice',
  ],
])('finds the cgroups of the services with %s', (_, ownCgroups, directory) => {
  expect(findSystemSlice(ownCgroups)).toBe(directory)
})
