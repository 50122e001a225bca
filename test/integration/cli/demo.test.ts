import { cpSync, unlinkSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { spawnCommand } from '../../../lab/cluster/run-cli.ts'
import { Program } from '../../support/cli/program.ts'

let program: Program
beforeEach(() => {
  program = Program.make()
})
afterEach(() => program.remove())

test('in a checkout, `netq demo` runs what `npm run demo` runs', async () => {
  // The real script installs system packages, which this tier does not.
  program.write('scripts/run.mjs', 'console.log(process.argv.slice(2).join())')
  expect((await program.run(['demo'])).out).toBe('demo\n')
  expect((await program.run(['demo', '--start', 'ts01'])).out).toBe('demo,--start,ts01\n')
})

test('the help lists the demo', async () => {
  for (const words of [['help'], ['help', 'list'], ['help', 'verbose'], ['help', 'demo']])
    expect((await program.run(words)).out, words.join(' ')).toMatch(/^ *netq demo /m)
})

test.each([[['demo', 'show', 'agents']], [['demo', '--watch=0', 'show', 'agents']]])(
  '%s is a query about a host named demo',
  async (words) => {
    const aboutOtherHost = await program.run(words.with(0, 'leaf01'))
    expect(await program.run(words)).toEqual(aboutOtherHost)
  },
)

test('the Debian packages do not list the demo, and say where it is', async () => {
  const installed = join(program.folder, 'usr/lib/netq/netq.cjs')
  cpSync(join(program.folder, 'dist/netq.cjs'), installed)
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

test('an npm package without its programs or its Node says how to install it again', async () => {
  unlinkSync(join(program.folder, 'node_modules'))
  const root = join(program.folder, 'node_modules/netq')
  cpSync(join(program.folder, 'bin'), join(root, 'bin'), { recursive: true })
  const netq = () => spawnCommand([join(root, 'bin/netq'), '--version'], { PATH: program.root }).done
  expect(await netq()).toMatchObject({ status: 3, err: expect.stringContaining('--ignore-scripts=false') })
  cpSync(join(program.folder, 'dist'), join(root, 'dist'), { recursive: true })
  expect(await netq()).toMatchObject({ status: 3, err: expect.stringContaining('--include=optional') })
})
