import { statSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { findNetworkBlocker } from '../../../lab/cluster/netns.ts'
import { findFabricBlocker } from '../../../lab/fabric/network.ts'
import { skip } from '../../setup/skip.ts'
import { type RunningDemo, startDemo } from '../../support/demo.ts'
import {
  expectDocumentedOutput,
  readDocumentedCommands,
  readQuickstartTour,
} from '../../support/documented-commands.ts'
import { until } from '../../support/until.ts'

/** Expects that the printed login, and no other, administers each of the printed consoles. */
async function expectConsoleLogin(demo: RunningDemo): Promise<void> {
  const urls = demo.output.match(/https:\/\/\S+/g) ?? []
  expect(urls).toEqual([5, 6, 7].map((last) => `https://127.0.0.${last}:9443`))
  const { user, password } = demo
  const logIn = async (url: string, credentials: object): Promise<unknown> => {
    const script = `fetch("${url}/console/session", {
      method: "POST",
      headers: { origin: "${url}", "content-type": "application/json" },
      body: JSON.stringify(${JSON.stringify(credentials)}),
    }).then(async (response) => console.log(JSON.stringify([response.status, await response.json()])))`
    const { out } = await demo.type(`NODE_TLS_REJECT_UNAUTHORIZED=0 ${process.execPath} -e '${script}'`)
    return JSON.parse(out)
  }
  for (const url of urls)
    expect(await logIn(url, { user, password })).toMatchObject([200, { user, administers: true }])
  expect(await logIn(urls[0]!, { user, password: 'wrong' })).toMatchObject([403, {}])
  expect(await logIn(urls[1]!, { user: 'nobody', password })).toMatchObject([403, {}])
}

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

test('the commands of the quickstart print what it shows, on the fabric demo', async () => {
  const blocker = findFabricBlocker()
  if (blocker) skip(blocker)
  const [start, ...steps] = readQuickstartTour('--fabric')
  const demo = await startDemo(start!.command)
  expect(demo.output).not.toContain('FAILED')
  expect(await demo.type('bin/netq check all')).toMatchObject({ status: 0 })
  await expectConsoleLogin(demo)
  expect((await demo.type('ss -Hltn')).out.match(/\S+:9443/g)?.sort()).toEqual(
    [5, 6, 7].map((last) => `127.0.0.${last}:9443`),
  )

  // The README's transcript and the demo's suggested fault are excerpts of the quickstart.
  const transcript = readDocumentedCommands('README.md')
  expect(transcript).not.toEqual([])
  for (const { command, lines } of transcript)
    expect(readDocumentedCommands('docs/quickstart.md')).toContainEqual(
      expect.objectContaining({ command, lines: expect.arrayContaining([...lines]) }),
    )
  const suggested = /^Break something.*\n((?: .*\n)+)/m
    .exec(demo.output)![1]!
    .match(/(?<=^ {2})\S.*?(?= +# )/gm)!
  expect(suggested).toHaveLength(5)
  expect(steps.map(({ command }) => command)).toEqual(expect.arrayContaining(suggested))

  await expectDocumentedOutput(demo, steps)
  await demo.stop()
}, 480_000)
