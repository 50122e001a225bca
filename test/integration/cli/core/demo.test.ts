import { cpSync, unlinkSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { spawnCommand } from '../../../../lab/cluster/run-cli.ts'
import { TestCheckout } from '../../../support/cli/program.ts'

let checkout: TestCheckout
beforeEach(() => {
  checkout = TestCheckout.create()
})
afterEach(() => checkout.remove())

test('in a checkout, `netq demo` runs what `npm run demo` runs', async () => {
  // The real script installs system packages, which this tier does not.
  checkout.write('scripts/run.mjs', 'console.log(process.argv.slice(2).join())')
  expect((await checkout.run(['demo'])).out).toBe('demo\n')
  expect((await checkout.run(['demo', '--start', 'ts01'])).out).toBe('demo,--start,ts01\n')
})

test('the help lists the demo', async () => {
  for (const words of [['help'], ['help', 'list'], ['help', 'verbose'], ['help', 'demo']])
    expect((await checkout.run(words)).out, words.join(' ')).toMatch(/^ *netq demo /m)
})

test.each([[['demo', 'show', 'agents']], [['demo', '--watch=0', 'show', 'agents']]])(
  '%s is a query about a host named demo',
  async (words) => {
    const aboutOtherHost = await checkout.run(words.with(0, 'leaf01'))
    expect(await checkout.run(words)).toEqual(aboutOtherHost)
  },
)

test('the Debian packages omit the demo from the help, and explain where to get it', async () => {
  const installed = join(checkout.directory, 'usr/lib/netq/netq.cjs')
  cpSync(join(checkout.directory, 'dist/netq.cjs'), installed)
  const netq = (...words: string[]) => spawnCommand([process.execPath, installed, ...words], {}).done
  for (const words of [['help'], ['help', 'list']])
    expect((await netq(...words)).out).not.toContain('netq demo')
  for (const words of [['demo'], ['demo', '--check'], ['demo', '--help']])
    expect(await netq(...words)).toMatchObject({
      status: 3,
      err: expect.stringMatching(
        /^netq: the Debian packages do not include the demo\. Nothing was started\./,
      ),
    })
})

test('an incomplete npm package explains how to reinstall it', async () => {
  unlinkSync(join(checkout.directory, 'node_modules'))
  const root = join(checkout.directory, 'node_modules/netq')
  cpSync(join(checkout.directory, 'bin'), join(root, 'bin'), { recursive: true })
  const netq = () => spawnCommand([join(root, 'bin/netq'), '--version'], { PATH: checkout.root }).done
  expect(await netq()).toMatchObject({ status: 3, err: expect.stringContaining('--ignore-scripts=false') })
  cpSync(join(checkout.directory, 'dist'), join(root, 'dist'), { recursive: true })
  expect(await netq()).toMatchObject({ status: 3, err: expect.stringContaining('--include=optional') })
})
