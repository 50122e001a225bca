import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, mkdtempSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { findNetworkBlocker } from '../../../lab/cluster/netns.ts'
import { spawnCommand } from '../../../lab/cluster/run-cli.ts'
import { findProcessesUnder, killProcessesUnder, removeFolder } from '../../../lab/util/cleanup.ts'
import { skip } from '../../setup/skip.ts'
import { until } from '../../support/until.ts'

/** Copies the files that the demo needs. */
function clone(): string {
  const [from, to] = [join(import.meta.dirname, '../../..'), mkdtempSync(join(tmpdir(), 'd-'))]
  const filter = (path: string) => !['deb', '.compile-cache'].includes(basename(path))
  for (const name of ['dist', 'bin', 'package.json'])
    cpSync(join(from, name), join(to, name), { recursive: true, filter })
  symlinkSync(join(from, 'node_modules'), join(to, 'node_modules'))
  return to
}

test("the demo's printed commands kill and restart the master", async () => {
  const blocker = findNetworkBlocker()
  if (blocker) skip(blocker)
  const cwd = clone()
  // A namespace, because the demo's addresses are fixed and another demo may be running.
  const line = `ip link set lo up && exec ${process.execPath} dist/demo.js 2>&1`
  const demo = spawn('unshare', ['--net', 'sh', '-c', line], { cwd, stdio: ['ignore', 'pipe', 'ignore'] })
  const ended = once(demo, 'close')
  onTestFinished(async () => {
    demo.kill('SIGKILL')
    await killProcessesUnder(cwd)
    await removeFolder(cwd)
  })
  let output = ''
  demo.stdout.on('data', (text) => {
    output += text
  })
  await until('it runs', () => /Ctrl-C stops everything/.test(output) || demo.exitCode !== null, 180_000)
  expect(output).toContain('The demo is running.')
  const typed = (words: string) => {
    // `npm run demo` would rebuild first.
    const command = words.replace('npm run demo --', `${process.execPath} dist/demo.js`)
    return spawnCommand(
      ['nsenter', `--target=${demo.pid}`, '--net', '--wd', 'sh', '-c', command],
      process.env,
    ).done
  }
  const reported = (pattern: RegExp) => pattern.exec(output)![0]
  const look = reported(/bin\/netq --on \S+ config ts show server(?= --watch)/)
  const shows = (what: string, pattern: RegExp) =>
    until(what, async () => {
      expect((await typed(look)).out).toMatch(pattern)
      return true
    })

  const start = reported(/npm run demo -- --start ts01/)
  expect(await typed(start)).toMatchObject({ status: 0, out: 'ts01 is already running.\n' })
  expect(await typed(reported(/kill -9 .*/))).toMatchObject({ status: 0 })
  await shows('another is the master', /^127\.0\.0\.[67] +master /m)
  expect(await typed(start)).toMatchObject({ status: 0, out: expect.stringMatching(/^ts01 started\./) })
  await shows('it is a replica', /^127\.0\.0\.5 +replica .* ok /m)
  expect(await typed('npm run demo -- --start ts09')).toMatchObject({
    status: 2,
    err: 'demo: --start takes the name of one server: ts01, ts02, ts03. Nothing was started.\n',
  })

  demo.kill('SIGINT')
  await ended
  expect(findProcessesUnder(cwd)).toEqual([])
})
