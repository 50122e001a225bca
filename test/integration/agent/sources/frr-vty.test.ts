import { execFileSync } from 'node:child_process'
import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { readSource } from '../../../../src/agent/sources/frr-vty.ts'
import { vtySource } from '../../../../src/tables/core/frr.ts'
import { findTable } from '../../../../src/tables/index.ts'
import { summarySource } from '../../../../src/tables/routing/bgp-sessions.ts'
import { skip } from '../../../setup/skip.ts'
import { freshFolder } from '../../../support/agent/helpers.ts'
import { captured } from '../../../support/tables/fixtures.ts'
import { until } from '../../../support/until.ts'

const BGPD = '/usr/lib/frr/bgpd'
const ask = (folder: string, { argv } = summarySource, timeoutMs = 60_000) =>
  readSource(argv, timeoutMs, new AbortController().signal, folder)

/** A folder that the user of FRR can reach, and that is gone when the test is over. */
function reachable(): string {
  const folder = mkdtempSync('/tmp/netq-frr-')
  chmodSync(folder, 0o755)
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
  return folder
}

/** A real bgpd with its socket in this folder, without zebra, any port or neighbour; its process. */
function bgpdIn(folder: string): number {
  if (process.getuid?.() !== 0) skip('starting bgpd needs root')
  if (!existsSync(BGPD)) skip('needs bgpd (frr)')
  mkdirSync(folder, { recursive: true })
  execFileSync('chown', ['frr:frr', folder])
  const pidFile = join(folder, 'bgpd.pid')
  const ownFiles = ['--vty_socket', folder, '-i', pidFile, '-f', '/dev/null']
  execFileSync(BGPD, ['-d', '-Z', '-p', '0', '-P', '0', ...ownFiles], { stdio: 'ignore' })
  const pid = Number(readFileSync(pidFile, 'utf8'))
  onTestFinished(() => {
    if (existsSync(`/proc/${pid}`)) process.kill(pid, 'SIGKILL')
  })
  return pid
}

describe('a daemon of FRR', () => {
  it('is asked over its own socket', async () => {
    const folder = reachable()
    bgpdIn(join(folder, 'frr'))
    expect(await ask(join(folder, 'frr'))).toEqual({ kind: 'output', text: '{\n}\n\n' })
    const unknown = await ask(join(folder, 'frr'), vtySource('bgpd', 'show weather json'))
    expect(unknown).toMatchObject({ kind: 'output', text: expect.stringMatching(/^% .*Unknown command/) })
  })

  it('with a pathspace is asked as well, and told from that of the host', async () => {
    const folder = reachable()
    bgpdIn(join(folder, 'frr/ns1'))
    expect(await ask(join(folder, 'frr'))).toEqual({ kind: 'output', text: 'pathspace ns1\n{\n}\n\n' })
  })

  it('that hangs has failed, and one that was killed is none, though its socket is left', async () => {
    const frr = join(reachable(), 'frr')
    const pid = bgpdIn(frr)
    process.kill(pid, 'SIGSTOP')
    expect(await ask(frr, summarySource, 300)).toEqual({
      kind: 'failed',
      sentence: 'bgpd did not tell "show bgp vrf all summary json": it did not answer within 0.3 s',
    })
    process.kill(pid, 'SIGKILL')
    // It may take a connection yet while it dies.
    const isNone = async () => {
      const outcome = await ask(frr)
      return outcome.kind === 'output' && outcome.text === 'no bgpd\n'
    }
    await until('nobody to be there', isNone)
    expect(existsSync(join(frr, 'bgpd.vty'))).toBe(true)
    expect(findTable('bgp')!.parse(['no bgpd\n', 'no bgpd\n'])).toEqual([])
  })

  it('is none where it has no socket', async () => {
    expect(await ask(freshFolder())).toEqual({ kind: 'output', text: 'no bgpd\n' })
  })
})

/** What a host without FRR has as vtysh, such as that of SONiC, which asks in a container: a stand-in. */
describe('a vtysh that leads elsewhere', () => {
  const asked = async (...lines: string[]) => {
    const folder = freshFolder()
    writeFileSync(join(folder, 'answer'), captured('bgp'))
    writeFileSync(join(folder, 'vtysh'), `#!/bin/sh\ncd ${folder}\n${lines.join('\n')}\n`, { mode: 0o755 })
    const path = process.env.PATH
    process.env.PATH = `${folder}:${path}`
    onTestFinished(() => {
      process.env.PATH = path
    })
    return ask(join(folder, 'no-frr-here'))
  }

  it('is asked where this host has no daemons', async () => {
    const request = '-d bgpd -c show bgp vrf all summary json'
    const answer = await asked(`[ "$*" = '${request}' ] && exec cat answer`)
    expect(answer).toEqual({ kind: 'output', text: captured('bgp') })
  })

  it('is asked again only after a while, as that way is long', async () => {
    const again = 'echo "$*" >>asked; exec cat answer'
    const first = await asked(again)
    const folder = process.env.PATH!.split(':')[0]!
    expect(await ask(join(folder, 'no-frr-here'))).toEqual(first)
    expect(readFileSync(join(folder, 'asked'), 'utf8').trim().split('\n')).toHaveLength(1)
  })

  it('tells a daemon that does not run from a way that is closed', async () => {
    const none = 'echo "Exiting: failed to connect to any daemons." >&2; exit 1'
    expect(await asked(none)).toEqual({ kind: 'output', text: 'no bgpd\n' })
    const closed = 'echo "Error response from daemon: container bgp is not running" >&2; exit 1'
    expect(await asked(closed)).toMatchObject({
      kind: 'failed',
      sentence: expect.stringContaining('container bgp'),
    })
  })
})
