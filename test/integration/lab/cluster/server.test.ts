import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { LabServer } from '../../../../lab/cluster/server.ts'
import { removeFolder } from '../../../../lab/util/cleanup.ts'
import { PseudoTerminal } from '../../../support/cli/terminal.ts'
import { until } from '../../../support/until.ts'

test("stopping a server kills its untracked processes, but not a user's shell in its directory", async () => {
  const root = mkdtempSync(join(tmpdir(), 'lab-server-'))
  onTestFinished(() => removeFolder(root))
  const shell = new PseudoTerminal(`cd "${root}"; echo ready; read -r line; echo "got $line"`, process.env)
  const untracked = [true, false].map((detached) =>
    once(spawn('sleep', ['600'], { cwd: root, detached, stdio: 'ignore' }), 'exit'),
  )
  await until('the shell is in the directory', () => shell.output.includes('ready'))

  await new LabServer('ts01', '127.0.0.1', root).stop()

  expect(await Promise.all(untracked)).toEqual(Array(2).fill([null, 'SIGKILL']))
  shell.type('input\n')
  await shell.exited
  expect(shell.output).toContain('got input')
})
