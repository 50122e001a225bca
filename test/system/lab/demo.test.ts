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

/** What the demo needs of a clone, in a folder of its own. */
function clone(): string {
  const [from, to] = [join(import.meta.dirname, '../../..'), mkdtempSync(join(tmpdir(), 'd-'))]
  const filter = (path: string) => !['deb', '.compile-cache'].includes(basename(path))
  for (const name of ['dist', 'bin', 'package.json'])
    cpSync(join(from, name), join(to, name), { recursive: true, filter })
  symlinkSync(join(from, 'node_modules'), join(to, 'node_modules'))
  return to
}

test('what the demo tells a newcomer to type kills the master, and starts it again', async () => {
  const blocker = findNetworkBlocker()
  if (blocker) skip(blocker)
  const cwd = clone()
  // Its addresses are fixed, and somebody may have a demo of their own on this machine.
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
  expect(output).toContain('It runs.')
  const typed = (words: string) => {
    // `npm run demo` would bundle first.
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
  expect(await typed(start)).toMatchObject({ status: 0, out: 'ts01 runs already.\n' })
  expect(await typed(reported(/kill -9 .*/))).toMatchObject({ status: 0 })
  await shows('another is the master', /^127\.0\.0\.[67] +master /m)
  expect(await typed(start)).toMatchObject({ status: 0, out: expect.stringMatching(/^ts01 is started\./) })
  await shows('it is a replica', /^127\.0\.0\.5 +replica .* ok /m)
  expect(await typed('npm run demo -- --start ts09')).toMatchObject({
    status: 2,
    err: 'demo: --start takes the name of one server: ts01, ts02, ts03. Nothing was started.\n',
  })

  demo.kill('SIGINT')
  await ended
  expect(findProcessesUnder(cwd)).toEqual([])
})
