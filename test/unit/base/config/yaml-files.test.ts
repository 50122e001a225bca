import { spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest'
import { readNetqConfig } from '../../../../src/base/config/netq-yml.ts'
import { listConfigFiles, listYamlFiles } from '../../../../src/base/config/yaml-files.ts'
import { type InstallPaths, resolvePaths } from '../../../../src/base/platform/paths.ts'

const OTHER_CONFIG_NAMES = ['config.d/old.yaml', 'config.d/x.YML', 'netq.yaml', 'NETQ.yml']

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

it.each(OTHER_CONFIG_NAMES)('%s applies', async (name) => {
  write(etc(name), 'netq-agent: {vrf: mgmt}')
  expect(await readNetqConfig(paths)).toMatchObject({ agent: { vrf: 'mgmt' } })
})

describe("the package's preinst", () => {
  const ignored = [...OTHER_CONFIG_NAMES, 'checks.d/b.YAML']
  const read = ['netq.yml', 'config.d/a.yml', 'checks.d/a.yaml']
  const toPaths = (names: string[]) => names.map(etc).sort()
  const listRead = () => [...listConfigFiles(paths), ...listYamlFiles(paths.checks)].sort()

  /** Returns the files that it names. */
  function runPreinst(line: string, policy: string | undefined): string[] {
    const policyFile = join(paths.root, 'var/lib/netq/config-file-names')
    if (policy !== undefined) write(policyFile, policy)
    for (const name of [...ignored, ...read, 'netq.old.yaml', 'config.d/.b.yaml']) write(etc(name), name)
    const script = readFileSync('packaging/netq-agent/preinst', 'utf8')
    const rooted = script.replace(/\/(etc|var\/lib)\/netq/g, `${paths.root}$&`)
    const { status, stderr } = spawnSync('sh', ['-c', rooted, 'preinst', ...line.split(' ')], {
      encoding: 'utf8',
    })
    expect(status, stderr).toBe(0)
    expect(existsSync(policyFile)).toBe(false)
    return stderr.match(/(?<=warning: )\S+/g)?.sort() ?? []
  }

  it.each([
    ['upgrade 0.1.0', undefined],
    ['install 0.1.0', undefined],
    ['upgrade 1:0.5.0', 'strict\n'],
    ['upgrade 1:0.5.0', '\0\0'],
  ])('disables the files that the node ignored on %s, with the policy %j', (line, policy) => {
    expect(runPreinst(line, policy)).toEqual(toPaths(ignored))
    expect(listRead()).toEqual(toPaths(read))
    for (const name of ignored) expect(readFileSync(etc(`${name}.disabled`), 'utf8')).toBe(name)
  })

  it.each([
    ['install', undefined],
    ['upgrade 1:0.2.0', undefined],
    ['upgrade 1:0.5.0', 'all\n'],
    ['upgrade 4.9.0-cl4u44', undefined],
  ])('renames nothing on %s, with the policy %j', (line, policy) => {
    expect(runPreinst(line, policy)).toEqual([])
    expect(listRead()).toEqual(toPaths([...ignored, ...read]))
  })
})
