import { expect, it } from 'vitest'
import { parseBlueprint } from '../../../src/config/blueprint.ts'
import type { ConfigError } from '../../../src/config/yml-file.ts'

const mistakes = (text: string) =>
  parseBlueprint('topology.dot', text).then(
    () => [],
    (error: ConfigError) => error.lines,
  )

it('a graph says its cables, whatever else is in it', async () => {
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
  expect(await parseBlueprint('topology.dot', text)).toEqual([
    ['leaf01', 'swp51', 'spine01', 'swp1'],
    ['leaf01', 'swp52', 'spine02', 'swp1'],
    ['leaf-02', 'swp51', 'spine01', 'swp2'],
  ])
})

it('JSON has the same', async () => {
  const end = (node: string, port: string) => ({ node, interface: port })
  const links = [[end('leaf01', 'swp51'), end('spine01', 'swp1')]]
  const cables = [['leaf01', 'swp51', 'spine01', 'swp1']]
  expect(await parseBlueprint('a.json', JSON.stringify({ links }))).toEqual(cables)
  expect(await parseBlueprint('a.json', JSON.stringify({ content: { links } }, null, 2))).toEqual(cables)
})

it('all that is wrong is said at once, with its line', async () => {
  expect(
    await mistakes(`graph {
  "leaf01":"swp51" -- "spine01"
  leaf01:swp1 -- spine01:swp1
  leaf02:swp1 -> spine01:swp2
  leaf03:swp1 -- spine01:swp1
}`),
  ).toEqual([
    'topology.dot, line 2: `"leaf01":"swp51" -- "spine01"` is no cable such as "leaf01":"swp51" -- "spine01":"swp1"',
    'topology.dot, line 4: `leaf02:swp1 -> spine01:swp2` is no cable such as "leaf01":"swp51" -- "spine01":"swp1"',
    'topology.dot, line 5: spine01 swp1 has a cable already',
  ])
  expect(await mistakes('graph {}')).toEqual([expect.stringContaining('no cable is in it')])
  expect(await mistakes('{"links": [\n[{"node": "leaf01"}, {"node": "b", "interface": "c"}]\n]}')).toEqual([
    'topology.dot, line 2: `interface` must be a name',
  ])
})
