import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { readNetqConfig } from '../../../src/base/config/netq-yml.ts'
import { selectCheckFiles } from '../../../src/base/config/yaml-files.ts'
import { resolvePaths } from '../../../src/base/platform/paths.ts'
import { parseNotifierSections } from '../../../src/notifier/config/parse.ts'
import { CustomCheckLoader } from '../../../src/query/checks/custom/loader.ts'
import { parseCablingBlueprint } from '../../../src/settings/blueprint/parse.ts'
import { listCases, readCase } from '../../fixtures/releases/config/read-corpus.mjs'

/** The files that the agent of each release leaves on a node, as far as they tell the releases apart. */
const STATE_FILES = {
  '0.1.0': ['var/lib/netq/agent/agent.json'],
  '0.2.0': ['var/lib/netq/agent/agent.json', 'var/lib/netq/node-identity'],
  '0.3.0': ['var/lib/netq/agent/agent.json', 'var/lib/netq/node-identity'],
  '0.4.0': ['var/lib/netq/agent/agent.json', 'var/lib/netq/node-identity'],
}
type Release = keyof typeof STATE_FILES

/** The cases in which today's code deliberately gives the other release's result, with the reason. */
const DIFFERENCES: Record<Release, Record<string, string>> = {
  '0.1.0': {
    'blueprint/lldp-option.dot': 'the same cables, with the matching option that the file asks for',
    'blueprint/unconnected.dot': 'a port marked as unconnected was misread as a cable',
    'checks/negated-condition': '`!= 1500` was misread as `1500`',
    'node/command-negated': "the shell's `!` was dropped, which inverted the result",
    'node/command-shell-test': "the shell's `[ ]` was misread as a list, and the command always failed",
    'node/command-tag-unknown':
      'an unknown `!word` may be part of the command; dropping it would run another',
    'notifier/password-exclamation.yml': 'the first word of the password was dropped as a tag',
  },
  '0.2.0': {
    'checks/tag-unsafe': "Ansible's tag was misread as part of the message",
    'node/command-tag-unsafe': "Ansible's tag was misread as a program, and the command always failed",
    'notifier/password-tag-unsafe.yml': "Ansible's tag and the quotes were misread as part of the password",
  },
  '0.3.0': {},
  '0.4.0': {},
}

const parsers = {
  async node(root: string) {
    const { warnings, ...result } = await readNetqConfig(resolvePaths(root))
    return { result, warnings }
  },
  async notifier(text: string) {
    const { settings, warnings } = await parseNotifierSections(text, 'netq.yml')
    return { result: settings, warnings }
  },
  async blueprint(text: string) {
    const { cables, warnings } = await parseCablingBlueprint('blueprint', text)
    return { result: cables, warnings }
  },
  async checks(root: string) {
    const paths = resolvePaths(root)
    const loader = new CustomCheckLoader(paths.checks, () => selectCheckFiles(paths))
    return { result: await loader.load(), warnings: loader.warnings }
  },
}

const readRecording = (release: Release) =>
  JSON.parse(readFileSync(new URL(`../../fixtures/releases/config/${release}.json`, import.meta.url), 'utf8'))

describe.each([
  ['0.1.0', '0.2.0'],
  ['0.2.0', '0.1.0'],
  ['0.3.0', '0.2.0'],
  ['0.4.0', '0.3.0'],
] as const)('after an upgrade from %s', (release, otherRelease) => {
  const recorded = readRecording(release)
  const other = readRecording(otherRelease)
  const differences = DIFFERENCES[release]
  const cases: string[] = listCases()

  it('every case is recorded, and every listed difference is one', () => {
    expect(Object.keys(recorded)).toEqual(cases)
    for (const name of Object.keys(differences)) expect(recorded[name].loaded).not.toEqual(other[name].loaded)
  })

  it.each(cases.filter((name) => recorded[name]?.loaded))('%s has the same meaning', async (name) => {
    const { loaded, refused } = await readCase(name, parsers, STATE_FILES[release])
    expect(refused).toBeUndefined()
    // A later release may add keys.
    expect(loaded.result).toMatchObject((name in differences ? other : recorded)[name].loaded)
    // What 0.2.0 refused or read otherwise has a mistake, or is ignored. The operator must hear of it.
    if (release === '0.1.0' && !(name in differences))
      expect(loaded.warnings.length > 0).toBe(JSON.stringify(recorded[name]) !== JSON.stringify(other[name]))
  })
})

it('refuses the files that every release refused', async () => {
  const recordings = (Object.keys(STATE_FILES) as Release[]).map(readRecording)
  const invalid = listCases().filter((name: string) =>
    recordings.every((recording) => recording[name].refused),
  )
  expect(invalid.length).toBeGreaterThan(5)
  for (const name of invalid) expect((await readCase(name, parsers)).refused, name).toMatch(/, line \d+: /)
})
