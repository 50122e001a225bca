import { hostname } from 'node:os'
import { expect, onTestFinished, test } from 'vitest'
import { findNetworkBlocker } from '../../../lab/cluster/netns.ts'
import { skip } from '../../setup/skip.ts'
import { requestSession, startDemo } from '../../support/demo.ts'
import { expectDocumentedOutput, readQuickstartTour } from '../../support/documented-commands.ts'
import { until } from '../../support/until.ts'
import { needsUsers } from '../../support/user.ts'

test('the server derives the alerts, their causes and the outage from the recording', async () => {
  const blocker = findNetworkBlocker()
  if (blocker) skip(blocker)
  const demo = await startDemo('npm run demo -- --recorded')
  const read = async (words: string) => JSON.parse((await demo.type(`bin/netq ${words} json`)).out)
  expect(demo.output).toContain('Recorded data')

  const cause = (hostname: string, text: string) => ({ hostname, text: expect.stringContaining(text) })
  const vniDown = cause('leaf03', 'link vni10: state: up -> down')
  expect((await read('show alerts all')).alerts).toMatchObject([
    { state: 'firing', severity: 'ERROR', cause: cause('leaf01', 'link swp51: mtu: 9216 -> 1400') },
    { state: 'resolved', severity: 'CRITICAL', cause: vniDown },
  ])
  expect(await read('show outages between healthy and now')).toMatchObject({
    outages: [{ state: 'ended', affected: expect.arrayContaining(['server03']), cause: vniDown }],
    unknown: [],
  })
  const { agents } = await read('show agents')
  expect(agents).toMatchObject(Array(11).fill({ status: 'Fresh', ntpSync: 'yes' }))
  await until('only the MTU fails checks', async () => {
    const { out } = await demo.type('bin/netq check all')
    expect(out.match(/^\w+(?= +(failed|unknown) )/gm)).toEqual(['bgp', 'mtu'])
    return true
  })
  // Unshifted, a service would have been up since the recording was made.
  expect((await demo.type('bin/netq leaf01 show services bgpd')).out).toMatch(/ ok +\dm:\d+s /)

  const suggested = demo.output.match(/(?<=^ {2})bin\/netq .*?(?= +# )/gm)!
  const results = await Promise.all(suggested.map((command) => demo.type(command)))
  for (const [i, { status, out }] of results.entries()) {
    expect([0, 1], suggested[i]).toContain(status)
    expect(out, suggested[i]).toMatch(/^(?!No matching)(.*\n){4}/)
  }
  expect(results.map(({ out }) => out).join('')).toMatch(/ dropped\n +leaf03 vni10 is down\n.*\n.* worked\n/)

  const { user, password } = demo
  const [, session] = await requestSession(demo, 'https://127.0.0.5:9443', { user, password })
  expect(session).toMatchObject({ notice: expect.stringMatching(/^Recorded data/) })

  expect(await demo.type('npm run demo -- --recorded --fabric')).toMatchObject({
    status: 2,
    err: 'demo: --recorded cannot be combined with --fabric. Nothing was started.\n',
  })
  expect((await demo.type('npm run demo -- --start ts01')).out).toBe('ts01 is already running.\n')
  await demo.stop()
})

test('without root, the printed steps of --ha kill the master, bring it back, and find nothing lost', async () => {
  const blocker = findNetworkBlocker()
  if (blocker) skip(blocker)
  const nobody = { uid: 65_534 }
  needsUsers(nobody, process.execPath)
  const [start, ...steps] = readQuickstartTour('--ha')
  const demo = await startDemo(start!.command, onTestFinished, nobody)
  const read = async (words: string) => JSON.parse((await demo.type(`bin/netq ${words} json`)).out)
  expect(demo.output).not.toContain('FAILED')
  const printed = demo.output
    .slice(demo.output.indexOf('Kill the master'))
    .match(/(?<=^ {2})\S.*?(?= +# )/gm)!
  expect(steps.slice(-printed.length).map(({ command }) => command)).toEqual(printed)

  await expectDocumentedOutput(demo, steps)
  const { servers } = await read('--on ts01 config ts show server')
  expect(servers).toMatchObject([{ role: 'replica', status: 'ok' }, { status: 'ok' }, { status: 'ok' }])
  expect((await demo.type('bin/netq --on ts01 show snapshot')).out).toMatch(/^before .*\nafter /m)
  const { agents } = await read('--on ts01 show agents')
  expect(agents).toMatchObject(Array(12).fill({ status: 'Fresh' }))
  expect(agents).toContainEqual(expect.objectContaining({ hostname: hostname() }))
  expect((await read('--on ts01 show alerts firing')).alerts).toContainEqual(
    expect.objectContaining({ hostname: 'leaf01' }),
  )
  expect(await demo.type('npm run demo -- --ha --recorded')).toMatchObject({
    status: 2,
    err: 'demo: --ha cannot be combined with --recorded. Nothing was started.\n',
  })
  await demo.stop()
})
