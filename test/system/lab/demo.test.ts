import { statSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { findNetworkBlocker } from '../../../lab/cluster/netns.ts'
import { skip } from '../../setup/skip.ts'
import { expectConsoleLogin, startDemo } from '../../support/demo.ts'
import { until } from '../../support/until.ts'

test("the demo's servers are healthy, and its printed login and commands work", async () => {
  const blocker = findNetworkBlocker()
  if (blocker) skip(blocker)
  const demo = await startDemo('npm run demo')
  const reported = (pattern: RegExp) => pattern.exec(demo.output)![0]
  const look = reported(/bin\/netq --on \S+ config ts show server(?= --watch)/)
  const shows = (what: string, pattern: RegExp) =>
    until(what, async () => {
      expect((await demo.type(look)).out).toMatch(pattern)
      return true
    })

  expect((await demo.type(reported(/bin\/netq check cluster/))).out).toMatch(/ Backups +passed +3 /)
  await expectConsoleLogin(demo)
  expect(statSync(join(demo.cwd, '.demo/ts01/check')).mode & 0o077).toBe(0)

  const start = reported(/npm run demo -- --start ts01/)
  expect(await demo.type(start)).toMatchObject({ status: 0, out: 'ts01 is already running.\n' })
  expect(await demo.type(reported(/kill -9 .*/))).toMatchObject({ status: 0 })
  await shows('another is the master', /^127\.0\.0\.[67] +master /m)
  expect(await demo.type(start)).toMatchObject({ status: 0, out: expect.stringMatching(/^ts01 started\./) })
  await shows('it is a replica', /^127\.0\.0\.5 +replica .* ok /m)
  expect(await demo.type('npm run demo -- --start ts09')).toMatchObject({
    status: 2,
    err: 'demo: --start takes the name of one server: ts01, ts02, ts03. Nothing was started.\n',
  })
  await demo.stop()
})
