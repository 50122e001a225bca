import { expect, it } from 'vitest'
import { parseCablingBlueprint } from '../../../src/config/cabling-blueprint.ts'
import type { ConfigError } from '../../../src/config/yaml-validation.ts'

const readIssues = (text: string) =>
  parseCablingBlueprint('topology.dot', text).then(
    () => [],
    (error: ConfigError) => error.lines,
  )

it('parses the edges of a DOT graph and ignores everything else', async () => {
  const text = `graph "lab" {
  // the leafs
  "leaf01" [os="vx"  memory="1024"]
  node [shape=box]; rankdir = LR
  "leaf01":"swp51" -- "spine01":"swp1" [left_mac="44:38:39:00:00:01",
    speed=100G]
  leaf01:swp52--spine02:swp1; "leaf-02":"swp51" -- "spine01":"swp2"
  /* "old":"swp1" -- "cable":"swp1" */
}
`
  expect(await parseCablingBlueprint('topology.dot', text)).toEqual([
    ['leaf01', 'swp51', 'spine01', 'swp1'],
    ['leaf01', 'swp52', 'spine02', 'swp1'],
    ['leaf-02', 'swp51', 'spine01', 'swp2'],
  ])
})

it('parses links from JSON', async () => {
  const end = (node: string, port: string) => ({ node, interface: port })
  const links = [[end('leaf01', 'swp51'), end('spine01', 'swp1')]]
  const cables = [['leaf01', 'swp51', 'spine01', 'swp1']]
  expect(await parseCablingBlueprint('a.json', JSON.stringify({ links }))).toEqual(cables)
  expect(await parseCablingBlueprint('a.json', JSON.stringify({ content: { links } }, null, 2))).toEqual(
    cables,
  )
})

it('reports all issues at once, with line numbers', async () => {
  expect(
    await readIssues(`graph {
  "leaf01":"swp51" -- "spine01"
  leaf01:swp1 -- spine01:swp1
  leaf02:swp1 -> spine01:swp2
  leaf03:swp1 -- spine01:swp1
}`),
  ).toEqual([
    'topology.dot, line 2: `"leaf01":"swp51" -- "spine01"` is not a valid link; expected an edge such as "leaf01":"swp51" -- "spine01":"swp1"',
    'topology.dot, line 4: `leaf02:swp1 -> spine01:swp2` is not a valid link; expected an edge such as "leaf01":"swp51" -- "spine01":"swp1"',
    'topology.dot, line 5: spine01 swp1 is used by more than one link',
  ])
  expect(await readIssues('graph {}')).toEqual([expect.stringContaining('the file defines no links')])
  expect(await readIssues('{"links": [\n[{"node": "leaf01"}, {"node": "b", "interface": "c"}]\n]}')).toEqual([
    'topology.dot, line 2: `interface` must be a name',
  ])
})
