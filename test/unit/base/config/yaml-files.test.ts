import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest'
import { PersistentAgentState } from '../../../../src/agent/identity/agent-state.ts'
import { readNetqConfig } from '../../../../src/base/config/netq-yml.ts'
import {
  recordFileNamePolicy,
  selectCheckFiles,
  selectConfigFiles,
} from '../../../../src/base/config/yaml-files.ts'
import { createLog } from '../../../../src/base/platform/log.ts'
import { type InstallPaths, resolvePaths } from '../../../../src/base/platform/paths.ts'

const LEFTOVER = `netq-agent: {vrf: old}
user-commands: [{service: misc, commands: [{period: 60, key: old, command: 'true'}]}]
`
const LEFTOVER_NAMES = ['config.d/old.yaml', 'config.d/x.YML', 'netq.yaml', 'NETQ.yml']

let paths: InstallPaths
beforeEach(() => {
  paths = resolvePaths(mkdtempSync(join(tmpdir(), 'yml-')))
  onTestFinished(() => rmSync(paths.root, { recursive: true }))
})

const etc = (name: string) => join(dirname(paths.netqConfig), name)
function write(path: string, text = '') {
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, text)
}
const leaveStateOfFirstRelease = () =>
  write(paths.agentState, '{"id":"a","configured":[],"learned":[],"cluster":""}')
const writeAgentFiles = () =>
  new PersistentAgentState({
    paths,
    host: 'leaf01',
    servers: [],
    log: createLog('test', () => 'error'),
  }).credentials()

describe.each(LEFTOVER_NAMES)('%s', (name) => {
  const applied = { agent: { vrf: 'old' }, userCommands: [{ key: 'old' }], warnings: [] }
  beforeEach(() => write(etc(name), LEFTOVER))

  it('stays ignored on a node from 0.1.0, before and after the new agent has run', async () => {
    leaveStateOfFirstRelease()
    const before = await readNetqConfig(paths)
    expect(before).toMatchObject({ agent: { vrf: 'default' }, userCommands: [] })
    expect(before.warnings).toEqual([expect.stringMatching(`${name}: ignored.*To apply it.*To dismiss`)])
    writeAgentFiles()
    expect(await readNetqConfig(paths)).toEqual(before)
  })

  it('applies on a node that ran 0.2.0', async () => {
    leaveStateOfFirstRelease()
    write(paths.nodeIdentity)
    recordFileNamePolicy(paths)
    expect(await readNetqConfig(paths)).toMatchObject(applied)
  })

  it('applies on a new node, even if it loses its identity file', async () => {
    expect(await readNetqConfig(paths)).toMatchObject(applied)
    recordFileNamePolicy(paths)
    writeAgentFiles()
    rmSync(paths.nodeIdentity)
    expect(await readNetqConfig(paths)).toMatchObject(applied)
  })
})

it('does what the warning says, and does not parse an ignored file', async () => {
  leaveStateOfFirstRelease()
  write(etc('config.d/old.yaml'), LEFTOVER)
  write(etc('config.d/broken.yaml'), '{[')
  expect((await readNetqConfig(paths)).warnings[1]).toContain('rename it to old.yml')
  renameSync(etc('config.d/old.yaml'), etc('config.d/old.yml'))
  renameSync(etc('config.d/broken.yaml'), etc('config.d/broken.yaml.disabled'))
  expect(await readNetqConfig(paths)).toMatchObject({ agent: { vrf: 'old' }, warnings: [] })
})

it('does not suggest a name that is taken, and treats a damaged policy as strict', () => {
  write(paths.fileNamePolicy, '\0\0')
  for (const name of ['a.yml', 'a.yaml']) write(etc(`config.d/${name}`))
  expect(selectConfigFiles(paths).ignored[0]!.message).toContain('move its settings into a.yml')
})

describe("the package's preinst", () => {
  const runPreinst = (...args: string[]) => {
    const script = readFileSync('packaging/netq-agent/preinst', 'utf8')
    const rooted = script.replace(/\/(etc|var\/lib)\/netq/g, `${paths.root}$&`)
    const { status, stderr } = spawnSync('sh', ['-c', rooted, 'preinst', ...args], { encoding: 'utf8' })
    expect(status, stderr).toBe(0)
    return stderr.match(/(?<=warning: )\S+/g)?.sort() ?? []
  }
  const listIgnored = () =>
    [...selectConfigFiles(paths).ignored, ...selectCheckFiles(paths).ignored].map(({ path }) => path).sort()
  const ignored = [...LEFTOVER_NAMES, 'checks.d/b.YAML']
  beforeEach(() => {
    const others = ['netq.yml', 'netq.old.yaml', 'config.d/a.yml', 'config.d/.b.yaml', 'checks.d/a.yaml']
    for (const name of [...ignored, ...others]) write(etc(name))
  })

  it.each(['upgrade', 'install'])('names the files that stay ignored on %s over 0.1.0', (action) => {
    expect(runPreinst(action, '0.1.0', '1:0.3.0')).toEqual(ignored.map(etc).sort())
    expect(listIgnored()).toEqual(ignored.map(etc).sort())
  })

  it.each([['install'], ['upgrade', '1:0.2.0'], ['upgrade', '4.9.0-cl4u44']])(
    'changes nothing on %s %s',
    (...args) => {
      expect(runPreinst(...args)).toEqual([])
      expect(listIgnored()).toEqual([])
    },
  )
})
