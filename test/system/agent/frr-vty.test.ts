import { execFileSync } from 'node:child_process'
import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import type { SourceReadResult } from '../../../src/agent/sources/exec.ts'
import { readVtySource } from '../../../src/agent/sources/frr-vty.ts'
import { FrrDaemonWatch } from '../../../src/agent/sources/frr-watch.ts'
import { LOCAL_NODE } from '../../../src/agent/sources/node-access.ts'
import { FrrConfigParser, frrConfigSource } from '../../../src/collect/linux/config/frr-config.ts'
import { bgpSummarySource } from '../../../src/collect/linux/routing/bgp.ts'
import { defineVtySource } from '../../../src/tables/core/source-definitions.ts'
import { skip } from '../../setup/skip.ts'
import { createTempDir } from '../../support/agent/helpers.ts'
import { createPollGroup } from '../../support/agent/poll-group.ts'
import { captured, getLinuxTable } from '../../support/tables/fixtures.ts'
import { until } from '../../support/until.ts'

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

  describe('on multi-ASIC SONiC', () => {
    /** Like the real script, it needs `-n <asic>` first. ASICs 0 and 2 have the same sessions. */
    const queryAsics = (asic1: string) =>
      queryViaScript(
        '[ "$1" = -n ] || { echo "Usage: $0 -n [0 to 2] [OPTION]... " >&2; exit 1; }',
        `[ "$2" = 1 ] && { ${asic1}; }`,
        'exec cat answer',
      )
    const getText = (result: SourceReadResult) => (result.kind === 'output' ? result.text : '')
    const listVrfs = (result: SourceReadResult) =>
      getLinuxTable('bgp')
        .parse([getText(result)])
        .map(({ vrf }) => vrf)
    const sessions = getLinuxTable('bgp').parse([captured('bgp')])
    const onAsics = (...asics: number[]) =>
      asics.flatMap((asic) =>
        sessions.map(({ vrf }) => (vrf === 'default' ? `asic${asic}` : `asic${asic}:${vrf}`)),
      )
    const queryAgain = (source = bgpSummarySource) =>
      query(join(process.env.PATH!.split(':')[0]!, 'no-frr-here'), source)

    afterEach(() => void vi.restoreAllMocks())

    it('keeps the equal sessions of different ASICs apart', async () => {
      const result = await queryAsics(':')
      expect(result).not.toHaveProperty('gap')
      expect(listVrfs(result)).toEqual(onAsics(0, 1, 2))
      expect(sessions).not.toEqual([])
    })

    it("labels each ASIC's configuration", async () => {
      await queryAsics('echo "router bgp 65001"; exit')
      const lines = new FrrConfigParser().parse(getText(await queryAgain(frrConfigSource)))
      expect(lines).toContainEqual({ context: ['pathspace asic1'], text: 'router bgp 65001' })
    })

    it.each([
      ['Error response from daemon: container bgp1 is not running', 'the FRR container is not running'],
      ['Exiting: failed to connect to any daemons.', 'bgpd is not running'],
    ])('reports an ASIC that says "%s", and still reads the others', async (error, gap) => {
      const result = await queryAsics(`echo "${error}" >&2; exit 1`)
      expect(result).toMatchObject({ gap: `asic1: ${gap}` })
      expect(listVrfs(result)).toEqual(onAsics(0, 2))
    })

    it('emits the rows of the other ASICs, and marks the table as unreadable', async () => {
      await queryAsics('echo "container bgp1 is not running" >&2; exit 1')
      // The group would otherwise use this machine's FRR run directory.
      vi.spyOn(LOCAL_NODE, 'listDirectory').mockImplementation(() => readdir('/no-frr-here'))
      const onRows = vi.fn()
      const { group, health } = createPollGroup(getLinuxTable('bgp'), { onRows })
      group.pollAll()
      await expect.poll(() => health.unreadable.bgp?.why).toBe('asic1: the FRR container is not running')
      expect(onRows.mock.lastCall?.[1]).toHaveLength(2 * sessions.length)
    })

    it('keeps the sessions of an ASIC that fails for an unknown reason', async () => {
      await queryAsics('[ -e asked ] && exit 3; : >asked')
      const now = performance.now.bind(performance)
      vi.spyOn(performance, 'now').mockImplementation(() => now() + 60_000)
      const result = await queryAgain()
      expect(result).toMatchObject({ gap: expect.stringMatching(/^asic1: .* exited with status 3$/) })
      expect(listVrfs(result)).toEqual(onAsics(0, 1, 2))
    })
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
