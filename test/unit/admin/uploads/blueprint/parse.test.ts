import { expect, it } from 'vitest'
import { parseCablingBlueprint } from '../../../../../src/admin/uploads/blueprint/parse.ts'
import type { ConfigError } from '../../../../../src/base/config/config-error.ts'
import { decodeUserText } from '../../../../../src/base/config/text-decoding.ts'

const readCables = async (text: string) => (await parseCablingBlueprint('topology.dot', text)).cables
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
  expect(await readCables(text)).toEqual([
    ['leaf01', 'swp51', 'spine01', 'swp1'],
    ['leaf01', 'swp52', 'spine02', 'swp1'],
    ['leaf-02', 'swp51', 'spine01', 'swp2'],
  ])
})

it('parses links from JSON', async () => {
  const end = (node: string, port: string) => ({ node, interface: port })
  const links = [[end('leaf01', 'swp51'), end('spine01', 'swp1')]]
  const cables = [['leaf01', 'swp51', 'spine01', 'swp1']]
  expect(await readCables(JSON.stringify({ links }))).toEqual(cables)
  expect(await readCables(JSON.stringify({ content: { links } }, null, 2))).toEqual(cables)
})

it('reports all issues at once, with line numbers', async () => {
  expect(
    await readIssues(`graph {
  "leaf01":"swp51" -- "spine01"
  leaf01:swp1 -- spine01:swp1
  leaf02 -- spine01:swp2
  leaf03:swp1 -- spine01:swp1
}`),
  ).toEqual([
    'topology.dot, line 2: `"leaf01":"swp51" -- "spine01"` is not a valid link; expected an edge such as "leaf01":"swp51" -- "spine01":"swp1"',
    'topology.dot, line 4: `leaf02 -- spine01:swp2` is not a valid link; expected an edge such as "leaf01":"swp51" -- "spine01":"swp1"',
    'topology.dot, line 5: spine01 swp1 is used by more than one link (see line 3); correct or remove one',
  ])
  expect(await readIssues('graph {}')).toEqual([expect.stringContaining('the file defines no links')])
  expect(await readIssues('{"links": [\n[{"node": "leaf01"}, {"node": "b", "interface": "c"}]\n]}')).toEqual([
    'topology.dot, line 2: `interface` must be a name',
  ])
})

/** Lists the cables as `node port peer port [options]`. */
const listCables = async (text: string) => (await readCables(text)).map((cable) => cable.join(' '))
const TWO_CABLES = ['a p1 b p1', 'a p2 c p1']

it.each([
  ['a setting before a cable', 'graph G { hostnametype="hostname" "a":"p1" -- "b":"p1"\n a:p2 -- c:p1 }'],
  ['a subgraph and a # comment', 'graph {\n subgraph rack { a:p1 -- b:p1 }\n a:p2 -- c:p1 # panel 3\n}'],
  ['anonymous subgraphs', 'graph { {rank=same a b c} { { a:p1 -- b:p1 } } a:p2 -- {c:p1} }'],
  [
    'a brace on its own line',
    '# {x}\ngraph G\n{\n subgraph rack\n {\n a:p1 -- b:p1// 1\n }\n a:p2 -- c:p1\n}',
  ],
  ['a digraph', 'digraph "x y" { a:p1 -> b:p1; a:p2->c:p1 }'],
  ['keywords in any case', 'STRICT Graph G { NODE [a=b] SubGraph { a:p1 -- b:p1 } a:p2 -- c:p1 }'],
  ['compass points', 'graph { a:p1:n -- b:p1:e a:"p2:ne" -- c:"p1:sw" [headport=s] }'],
  ['both names in one string', 'graph { "a:p1" -- "b:p1" "a:p2" -- c:p1 }'],
  ['a continued line and an HTML string', 'graph { a:p1 -- b:"p\\\n1" a:p2 -- c:<p1> }'],
  ['headport and tailport', 'graph { a -- b [tailport=p1 headport="p1:e"] edge [headport=p1] a:p2 -- c }'],
  ['repeated cables', 'graph { a:p1 -- b:p1; B:p1 -- a:p1; a:p2 -- c:p1 a:p2 -- c:p1 }'],
  ['comment marks in strings', 'graph { a [l="http://x ] #"] a:p1 -- b:p1 [l=<<b>"</b>>] a:p2 -- c:p1 }'],
  ['BFD options', 'graph { LLDP="" BFD="upMinTx=150" a:p1 -- b:p1 [BFD="bfdtmpl=X"] a:p2 -- c:p1 }'],
])('reads DOT with %s', async (_, text) => {
  expect(await listCables(text)).toEqual(TWO_CABLES)
})

it.each([
  ['"leaf-01.example.net":"swp1.10"--"10.0.0.1:Gi0/1"', ['leaf-01.example.net swp1.10 10.0.0.1 Gi0/1']],
  ['edge:1 -- node:01', ['edge 1 node 01']],
  ['a:"xe-0/0/0:1" -- b:"44:38:39:00:00:0e"', ['a xe-0/0/0:1 b 44:38:39:00:00:0e']],
  ['a:1 -- b:1 a:2 -- b:2', ['a 1 b 1', 'a 2 b 2']],
  ['b [function="fake"] a:1 -- b:1 a:2 -- b:outbound a:3 -- unconnected', ['a 1 b 1']],
])('reads the names in %s', async (edges, cables) => {
  expect(await listCables(`strict graph { ${edges} }`)).toEqual(cables)
})

it.each([
  ['a:1 -- b:1 -- c:2', 'joins more than two ports; write one edge for each cable'],
  ['a:1 -- {b c}', 'joins more than two ports'],
  ['a -- b', '`a -- b` is not a valid link'],
  [
    'a:1 b:1',
    '`a:1 b:1` has an unexpected `b`; write one graph, with each name and value in straight quotes',
  ],
  ['a:1 - b:1', 'has an unexpected `-`'],
  ['a:1 -- b:', 'has an unexpected `:`'],
  ['label =', 'has an unexpected line break'],
  ['"a": "1" -- b:1', 'has an unexpected `:`'],
  ['a:1 -> b:1', 'join two ends with `--` in a graph'],
  ['a:1 → b:1', 'has an unexpected character U+2192'],
  ['“a”:“1” -- b:1', 'U+201C'],
  ['a:1\u00a0-- b:1', 'U+00A0'],
  ['"a\u200b":1 -- b:1', 'has a no-break space or an invisible character'],
  ['a:1 -- b:"Gi\u00a00"', 'has a no-break space or an invisible character'],
  ['a:1 -- b:Gi0/1', 'has an unexpected `/`'],
  ['a:1 -- b:44:38:39:00:00:0e', 'has an unexpected'],
  ['a:1 -- b:1 [label=uplink (100G)]', 'has an unexpected `(`'],
  ['a:1 -- b:1 [color=#f00]', 'has an unexpected `#`'],
  ['a:1 -- b:1 [LLDP]', 'has an unexpected `]`'],
  ['} graph { a:1 -- b:1', 'write one graph'],
  ['"a":"1 -- "b":"1"', 'with each name and value in straight quotes'],
  ['"a”:"1" -- "b":"1"', 'a quote is not closed'],
  // Each of these is valid DOT, with other cables than the author meant.
  ...[
    '"a:1"',
    '"a:1 -- b:1"',
    'a 1 b 1',
    'leaf-01:1 -- b:1',
    '10.0.0.1:1 -- b:1',
    'a:1 -- b:swp1.10',
    'a:1 -- b:eth-1 [color=red]',
    'a:1 -- b:Ethernet 1',
    'a:1 -- b:port#2',
    'a:1 -- b:1:eth0',
    'a:1 -- b:1-2:3 -- c:4',
  ].map((statement) => [statement, 'as not belonging to any link; put each name in its own quotes']),
  ['a:1 -- a:1', 'a 1 is linked to itself'],
  ['a:1 -- b:1 [headport=2]', 'has another port in headport'],
  [`a:1 -- b:${'x'.repeat(256)}`, 'is not a valid name'],
  ['{'.repeat(5000), 'nests more than 32 subgraphs'],
  [
    'a:1 -- b:1 [LLDP="match_type=ifname"] b:1 -- a:1 [LLDP="match_type=portdescr"]',
    'different LLDP options',
  ],
])('refuses DOT with its line and cause (%#)', async (statement, cause) => {
  const issues = await readIssues(`graph {\n  x:1 -- y:1\n  ${statement}\n}\n`)
  expect(issues).toEqual([expect.stringContaining(cause)])
  expect(issues[0]).toMatch(/^topology\.dot, line 3: /)
})

it.each<[string, string, string?]>([
  ['LLDP="match_type=descr"', '`match_type=descr` is not valid; use ifname or portdescr'],
  ['[LLDP="matchtype=ifname,match_type=portdescr"]', 'is not an LLDP option', 'match_type=portdescr'],
  ['[LLDP="lldptmpl=none"]', 'names no template'],
  ['T="lldptmpl=T" LLDP="lldptmpl=T"', 'in the template of'],
])('loads the cables around %s, with a warning', async (mistake, warning, options) => {
  const text = `graph {\n  a:1 -- b:1 ${mistake}\n  a:2 -- b:2\n}`
  const { cables, warnings } = await parseCablingBlueprint('topology.dot', text)
  expect(cables.map((cable) => cable.join(' '))).toEqual([`a 1 b 1 ${options ?? ''}`.trim(), 'a 2 b 2'])
  expect(warnings).toEqual([expect.stringContaining(warning)])
  expect(warnings[0]).toMatch(/^topology\.dot, line [12]: /)
})

const COMPLETE_DOT = `/* lab */ graph "lab" {
  "a" [function="leaf"] // {}
  subgraph rack { "a":"p1" -- "b":"p1" [label="}"] }
  a:p2 -- c:p1;
}`

it.each([
  ['DOT', COMPLETE_DOT],
  ['JSON', '{"links": [[{"node": "a", "interface": "p1"}, {"node": "b", "interface": "p1"}]]\n}'],
])('refuses %s that is cut off at any point', async (_, text) => {
  expect(await listCables(text)).toContain('a p1 b p1')
  for (let length = 0; length < text.length; length++) {
    const issues = await readIssues(text.slice(0, length))
    expect(issues[0], text.slice(0, length)).toMatch(/^topology\.dot, line \d+: /)
  }
})

it('says that a file may be incomplete, and refuses edges outside a graph', async () => {
  expect(await readIssues('graph {\n a:1 -- b:1\n')).toEqual([
    expect.stringContaining('line 2: the file ends before its graph does; check that the file is complete'),
  ])
  expect(await readIssues('a:1 -- b:1\n')).toEqual([expect.stringMatching(/line 1: .* write one graph/)])
})

it('lists a limited number of issues', async () => {
  const issues = await readIssues(`graph {\n${'a -- b\n'.repeat(60)}}`)
  expect(issues.slice(50)).toEqual(['topology.dot: and 10 more'])
})

it('applies the options of ptmd from the graph, templates, defaults and edges', async () => {
  const text = `graph G {
  a:1 -- b:1
  a:2 -- b:2 [LLDP="match_type = PortDescr"]
  a:3 -- b:3 [BFD="bfdtmpl=BFD1", LLDP="lldptmpl=LLDP1"]
  a:3 -- b:3
  subgraph { edge [LLDP="lldptmpl=LLDP1"] a:4 -- b:4 }
  a:5 -- "b.net":5
  graph [LLDP="match_hostname=fqdn"] hostnametype=fqdn LLDP1="match_type=portdescr,match_hostname=hostname"
}`
  expect(await listCables(text)).toEqual([
    'a 1 b 1 match_hostname=fqdn',
    'a 2 b 2 match_type=portdescr,match_hostname=fqdn',
    'a 3 b 3 match_type=portdescr',
    'a 4 b 4 match_type=portdescr',
    'a 5 b.net 5 match_hostname=fqdn,hostnametype=fqdn',
  ])
})

const AIR_CONTENT = {
  nodes: { a: { os: 'switch' }, b: { os: 'server', network_pci: {} } },
  links: [
    [
      { node: 'a', interface: 'p1', mac: '02:00:00:00:00:01' },
      { node: 'b', interface: 'p1', network_pci: null },
    ],
    [{ node: 'a', interface: 'p2' }, 'unconnected'],
    [{ node: 'b', interface: 'p2' }, 'exit'],
    ['outbound', { node: 'b', interface: 'p3' }],
  ],
}
const AIR_EXPORT = JSON.stringify(
  { format: 'JSON', ztp: 'curl http://x # y', content: AIR_CONTENT },
  null,
  '\t',
)

it.each([
  ['an export', AIR_EXPORT],
  ['content as a string', JSON.stringify({ content: JSON.stringify(AIR_CONTENT) })],
])("reads Air's JSON: %s", async (_, text) => {
  expect(await parseCablingBlueprint('a.json', text)).toEqual({
    cables: [['a', 'p1', 'b', 'p1']],
    skippedPorts: 3,
    warnings: [],
  })
})

it.each([
  ['a comment', '// uplinks\n[{"node": "a", "interface": "1"}'],
  ['curly quotes', '[{"node": “a”, "interface": "1"}'],
])('refuses JSON with %s', async (_, start) => {
  expect(await readIssues(`{"links": [\n${start}, {"node": "b", "interface": "1"}]]}`)).toEqual([
    expect.stringMatching(/line 2: .* is not valid JSON; .* straight quotes, and remove any comments/),
  ])
})

it('reads DOT, numeric ports and options from JSON, and refuses an unknown kind of end', async () => {
  expect(await listCables('{"format": "DOT", "content": "graph { a:1 -- b:1 }"}')).toEqual(['a 1 b 1'])
  const link = (end: string) => `{"links": [\n[{"node": 7, "interface": 1.10}, ${end}]]}`
  const end = '{"node": "b", "interface": "x", "ptm": "match_type=portdescr"}'
  expect(await listCables(link(end))).toEqual(['7 1.10 b x match_type=portdescr'])
  expect(await readIssues(link('"b:1"'))).toEqual([expect.stringMatching(/line 2: a link endpoint must be/)])
})

it.each(['# café\ngraph {\n a:p1 -- b:p1 // x\n}\n', AIR_EXPORT])(
  'gives the same result for other line ends and encodings (%#)',
  async (text) => {
    const texts = [text.replaceAll('\n', '\r\n'), text.replaceAll('\n', '\r')]
    const utf16 = Buffer.from(`\ufeff${text}`, 'utf16le')
    for (const variant of [...texts, decodeUserText('topology', utf16)])
      expect(await listCables(variant)).toEqual(['a p1 b p1'])
  },
)
