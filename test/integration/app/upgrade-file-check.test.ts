import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { type InstallPaths, resolvePaths } from '../../../src/base/platform/paths.ts'

const DIST = join(import.meta.dirname, '../../../dist')
const TAGGED = 'netq-agent:\n  vrf: !secret mgmt\n'
const toCheck = (condition: string) => `table: link\nmust:\n  mtu: ${condition}\nmessage: it is the default\n`

let paths: InstallPaths
beforeEach(() => {
  paths = resolvePaths(mkdtempSync(join(tmpdir(), 'ufc-')))
})
afterEach(() => rmSync(paths.root, { recursive: true }))

function write(path: string, content: string | Buffer, mode = 0o644): void {
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, content, { mode })
}

const install = (path: string, script: string) =>
  write(join(paths.root, path), `#!/bin/sh\n${script}\n`, 0o755)

/** Moves the absolute paths of a packaging script below the test's root. */
const readRooted = (script: string) =>
  readFileSync(script, 'utf8').replace(/\/(usr|etc|var|run)\//g, `${paths.root}$&`)

function runScript(script: string, argument: string) {
  write(join(paths.root, 'script'), script)
  const env = { ...process.env, NETQ_ROOT: paths.root, PATH: `${paths.root}/usr/bin:${process.env.PATH}` }
  return spawnSync('sh', ['-e', join(paths.root, 'script'), argument], { env, encoding: 'utf8' })
}

describe('the Debian packages', () => {
  const NODE = { 'netq-agent': 'installed 1:0.5.0' }
  const SERVER = { ...NODE, 'netq-ts': 'installed 1:0.5.0' }

  function runPreinst(packages: Record<string, string>) {
    const cases = Object.entries(packages).map(([name, status]) => `${name}) printf '${status}';;`)
    install('usr/bin/dpkg-query', `case $4 in ${cases.join(' ')} *) exit 1;; esac`)
    const program = readFileSync(join(DIST, 'netq-upgrade-check.js'), 'utf8')
    return runScript(
      readRooted('packaging/upgrade-check.sh').replace('@program@\n', () => program),
      'upgrade',
    )
  }
  const installNode = () => install('usr/lib/netq/node', `exec ${process.execPath} "$@"`)

  it('refuse to upgrade a server, and name each file and line, until all are corrected', () => {
    installNode()
    write(paths.netqConfig, TAGGED)
    write(join(paths.netqConfigDir, 'site.yml'), Buffer.from('# Zürich\n', 'latin1'))
    write(join(paths.checks, 'mtu.yml'), toCheck('!= 1500'))
    write(join(paths.checks, 'sql.yml'), 'query: select hostname from link\nmessage: it has a link\n')
    const { status, stdout, stderr } = runPreinst(SERVER)
    expect({ status, stderr }).toEqual({ status: 3, stderr: '' })
    expect(stdout).toContain('Nothing was changed')
    expect(stdout.match(/[\w.]+, line \d/g)).toEqual([
      'netq.yml, line 2',
      'site.yml, line 1',
      'mtu.yml, line 3',
    ])

    write(paths.netqConfig, 'netq-agent:\n  vrf: mgmt\n')
    write(join(paths.netqConfigDir, 'site.yml'), '# Zürich\n')
    write(join(paths.checks, 'mtu.yml'), toCheck("'!= 1500'"))
    expect(runPreinst(SERVER)).toMatchObject({ status: 0, stdout: '', stderr: '' })
  })

  it.each([
    ['a node', NODE],
    ['a former server', { ...NODE, 'netq-ts': 'config-files 1:0.5.0' }],
  ])('refuse to upgrade %s only for the files that it reads', (_, packages) => {
    installNode()
    write(paths.netqConfig, TAGGED)
    write(join(paths.checks, 'mtu.yml'), toCheck('!= 1500'))
    const { status, stdout } = runPreinst(packages)
    expect([status, stdout.match(/[\w.]+, line \d/g)]).toEqual([3, ['netq.yml, line 2']])
  })

  it.each(['netq-agent', 'netq-ts'])('follow %s once it is unpacked', (name) => {
    installNode()
    write(paths.netqConfig, TAGGED)
    expect(runPreinst({ ...SERVER, [name]: 'unpacked 1:0.6.0' })).toMatchObject({ status: 0, stdout: '' })
  })

  it("replace NVIDIA's package, which has no Node", () => {
    expect(runPreinst({ 'netq-agent': 'installed 4.9.0' })).toMatchObject({ status: 0, stderr: '' })
  })
})

it('the RPM and the tarball leave the old agent running until its file is corrected', () => {
  install('usr/bin/netq', `exec ${process.execPath} ${DIST}/netq.cjs "$@"`)
  install('usr/bin/systemctl', 'echo "$@"')
  for (const name of ['getent', 'systemd-tmpfiles']) install(`usr/bin/${name}`, 'true')
  mkdirSync(join(paths.root, 'run/systemd/system'), { recursive: true })
  const upgrade = () =>
    runScript(
      readRooted('packaging/portable/manage-agent').replace('@units@', 'netq-agent.service'),
      'upgrade',
    )

  write(paths.netqConfig, TAGGED)
  const { status, stdout, stderr } = upgrade()
  expect(status).toBe(1)
  expect(stderr).toMatch(/netq\.yml, line 2: .*The agent was not restarted/s)
  expect(stdout).not.toContain('netq-agent.service')

  write(paths.netqConfig, 'netq-agent:\n  vrf: mgmt\n')
  expect(upgrade()).toMatchObject({
    status: 0,
    stdout: expect.stringContaining('try-restart netq-agent.service'),
  })
})
