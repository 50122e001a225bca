import { execFileSync } from 'node:child_process'
import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { readVtySource } from '../../../../src/agent/sources/frr-vty.ts'
import { FrrDaemonWatch } from '../../../../src/agent/sources/frr-watch.ts'
import { defineVtySource } from '../../../../src/tables/core/source-definitions.ts'
import { bgpSummarySource } from '../../../../src/tables/linux/routing/bgp.ts'
import { skip } from '../../../setup/skip.ts'
import { createTempDir } from '../../../support/agent/helpers.ts'
import { captured, getLinuxTable } from '../../../support/tables/fixtures.ts'
import { until } from '../../../support/until.ts'

const BGPD = '/usr/lib/frr/bgpd'
const query = (directory: string, source = bgpSummarySource, timeoutMs = 60_000) =>
  readVtySource(source, timeoutMs, new AbortController().signal, directory)

/** Creates a temporary directory that the frr user can enter. */
function createRunDir(): string {
  const directory = mkdtempSync('/tmp/netq-frr-')
  chmodSync(directory, 0o755)
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }))
  return directory
}

/** Starts a real bgpd without zebra, TCP ports or neighbors, and returns its pid. */
function startBgpd(directory: string): number {
  if (process.getuid?.() !== 0) skip('starting bgpd needs root')
  if (!existsSync(BGPD)) skip('needs bgpd (frr)')
  mkdirSync(directory, { recursive: true })
  execFileSync('chown', ['frr:frr', directory])
  const pidFile = join(directory, 'bgpd.pid')
  const fileOptions = ['--vty_socket', directory, '-i', pidFile, '-f', '/dev/null']
  execFileSync(BGPD, ['-d', '-Z', '-p', '0', '-P', '0', ...fileOptions], { stdio: 'ignore' })
  const pid = Number(readFileSync(pidFile, 'utf8'))
  onTestFinished(() => {
    if (existsSync(`/proc/${pid}`)) process.kill(pid, 'SIGKILL')
  })
  return pid
}

describe('an FRR daemon', () => {
  it('is queried over its vty socket', async () => {
    const directory = createRunDir()
    startBgpd(join(directory, 'frr'))
    expect(await query(join(directory, 'frr'))).toEqual({ kind: 'output', text: '{\n}\n\n' })
    const unknown = await query(join(directory, 'frr'), defineVtySource('bgpd', 'show weather json'))
    expect(unknown).toMatchObject({ kind: 'output', text: expect.stringMatching(/^% .*Unknown command/) })
  })

  it('is queried in a pathspace, and its output is labeled', async () => {
    const directory = createRunDir()
    startBgpd(join(directory, 'frr/ns1'))
    expect(await query(join(directory, 'frr'))).toEqual({ kind: 'output', text: 'pathspace ns1\n{\n}\n\n' })
  })

  it('is watched for changes of its sessions, and for its exit', async () => {
    const frr = join(createRunDir(), 'frr')
    const pid = startBgpd(frr)
    let changes = 0
    const watch = new FrrDaemonWatch(bgpSummarySource.frrWatch!, () => changes++, frr)
    onTestFinished(() => watch.stop())
    watch.ensureStarted()
    await until('the watch has started', () => changes === 1)
    // `default shutdown` keeps bgpd from connecting to the neighbor.
    const commands = [
      'configure terminal',
      'router bgp 65001',
      'bgp default shutdown',
      'neighbor 127.0.0.2 remote-as 65002',
    ]
    execFileSync('vtysh', ['--vty_socket', frr, ...commands.flatMap((text) => ['-c', text])], {
      stdio: 'ignore',
    })
    await until('the neighbor is noticed', () => changes > 1)
    const before = changes
    process.kill(pid, 'SIGKILL')
    await until('the exit is noticed', () => changes > before)
  })

  it('fails when hung, and counts as not running when killed despite its stale socket', async () => {
    const frr = join(createRunDir(), 'frr')
    const pid = startBgpd(frr)
    process.kill(pid, 'SIGSTOP')
    expect(await query(frr, bgpSummarySource, 300)).toEqual({
      kind: 'failed',
      message: 'bgpd failed to run "show bgp vrf all summary json": no response within 0.3 s',
    })
    process.kill(pid, 'SIGKILL')
    // The dying process may still accept a connection.
    const isNotRunning = async () => {
      const result = await query(frr)
      return result.kind === 'output' && result.text === 'no bgpd\n'
    }
    await until('bgpd is reported as not running', isNotRunning)
    expect(existsSync(join(frr, 'bgpd.vty'))).toBe(true)
    expect(getLinuxTable('bgp').parse(['no bgpd\n', 'no bgpd\n'])).toEqual([])
  })

  it('counts as not running without a socket', async () => {
    expect(await query(createTempDir())).toEqual({ kind: 'output', text: 'no bgpd\n' })
  })
})

/** Uses a fake of SONiC's vtysh, a script that forwards to a container. */
describe('a vtysh wrapper script', () => {
  const queryViaScript = async (...lines: string[]) => {
    const directory = createTempDir()
    writeFileSync(join(directory, 'answer'), captured('bgp'))
    writeFileSync(join(directory, 'vtysh'), `#!/bin/sh\ncd ${directory}\n${lines.join('\n')}\n`, {
      mode: 0o755,
    })
    const path = process.env.PATH
    process.env.PATH = `${directory}:${path}`
    onTestFinished(() => {
      process.env.PATH = path
    })
    return query(join(directory, 'no-frr-here'))
  }

  it('is used if the host has no FRR run directory', async () => {
    const request = '-d bgpd -c show bgp vrf all summary json'
    const response = await queryViaScript(`[ "$*" = '${request}' ] && exec cat answer`)
    expect(response).toEqual({ kind: 'output', text: captured('bgp') })
  })

  it('has its result cached', async () => {
    const countingScript = 'echo "$*" >>asked; exec cat answer'
    const first = await queryViaScript(countingScript)
    const directory = process.env.PATH!.split(':')[0]!
    expect(await query(join(directory, 'no-frr-here'))).toEqual(first)
    expect(readFileSync(join(directory, 'asked'), 'utf8').trim().split('\n')).toHaveLength(1)
  })

  it('distinguishes a stopped daemon from an unreachable container', async () => {
    const noDaemonScript = 'echo "Exiting: failed to connect to any daemons." >&2; exit 1'
    expect(await queryViaScript(noDaemonScript)).toEqual({ kind: 'output', text: 'no bgpd\n' })
    const noContainerScript = 'echo "Error response from daemon: container bgp is not running" >&2; exit 1'
    expect(await queryViaScript(noContainerScript)).toMatchObject({
      kind: 'failed',
      message: expect.stringContaining('container bgp'),
    })
  })
})
