import { spawn, spawnSync } from 'node:child_process'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { resolvePaths } from '../../../src/base/platform/paths.ts'
import type { QueryRequest } from '../../../src/protocol/cluster/local-api.ts'
import { COMPLETION_QUERY } from '../../../src/protocol/query/specs.ts'
import { FakeDaemon } from '../../support/cli/daemon.ts'
import { TestCheckout } from '../../support/cli/program.ts'
import { PseudoTerminal } from '../../support/cli/terminal.ts'
import { agent, FakeReader, NOW, show, stored } from '../../support/query/fake-reader.ts'
import { until } from '../../support/until.ts'

const reader = new FakeReader([agent('leaf01'), agent('leaf02'), agent('spine01')], {
  link: ['leaf01', 'spine01'].flatMap((host) =>
    [host === 'leaf01' ? 'swp1' : 'swp51', 'swp2'].map((name) =>
      stored(host, { interface: name, vrf: 'mgmt' }),
    ),
  ),
  services: [stored('leaf01', { service: 'frr', vrf: 'default' })],
  lldp: ["xe'; reboot '", 'xe$(reboot)', 'xe1'].map((name) => stored('leaf01', { interface: name })),
  bgp: ['fe80::22', 'fe80::2f', 'fe80::33'].map((peerName) => stored('leaf01', { peerName })),
})
const nameLists = {
  servers: ['10.0.0.5', '10.0.0.6'],
  backups: ['appendonly.aof_master_2026-11-23_194221.gz'],
  integrations: ['ops', 'pd'],
  slack: ['ops'],
  filter: ['leaf drop', 'default'],
}

let checkout: TestCheckout
const daemons: FakeDaemon[] = []
beforeAll(async () => {
  checkout = TestCheckout.create()
  const { netqdSocket, ctsAuthSocket } = resolvePaths(checkout.root)
  daemons.push(
    await FakeDaemon.listen(netqdSocket, async ({ body }, response) => {
      expect(body).toMatchObject({ question: COMPLETION_QUERY })
      response.end((await show(body as QueryRequest, reader, NOW)).body)
    }),
    await FakeDaemon.listen(ctsAuthSocket, (_recorded, response) => response.end(JSON.stringify(nameLists))),
  )
})
afterAll(async () => {
  for (const daemon of daemons) await daemon.close()
  checkout.remove()
})

describe('completion candidates', () => {
  it.each([
    [['sp'], ['spine01']],
    [['query', `'select ${'1, '.repeat(400)}`], []],
    [['show', 'lldp', "'xe"], ['xe1']],
    [['show', 'lldp', "'xe'"], []],
    [
      ['query', "'select * from ntp where ntpS"],
      ['select * from ntp where ntpSync', 'select * from ntp where ntpSync '],
    ],
    [['leaf'], ['leaf01', 'leaf02']],
    [
      ['show', 'interfaces', 'swp'],
      ['swp1', 'swp2', 'swp51'],
    ],
    [
      ['leaf01', 'show', 'interfaces', 'swp'],
      ['swp1', 'swp2'],
    ],
    [['show', 'interface-stats', 'swp5'], ['swp51']],
    [
      ['show', 'interfaces', 'state', ''],
      ['up', 'down', 'testing', 'dormant'],
    ],
    [['show', 'ip', 'routes', 'vrf', ''], ['mgmt']],
    [['show', 'services', 'f'], ['frr']],
    [
      ['check', 'bgp', 'hostnames', 'spine01,leaf'],
      ['spine01,leaf01', 'spine01,leaf02'],
    ],
    [
      ['config', 'ts', 'show', 'server', '10'],
      ['10.0.0.5', '10.0.0.6'],
    ],
    [
      ['config', 'ts', 'show', 'server', ''],
      ['config', 'json', '10.0.0.5', '10.0.0.6'],
    ],
    [
      ['test', 'channel', ''],
      ['ops', 'pd'],
    ],
    [['del', 'notifier', 'slack', ''], ['ops']],
    [['del', 'notifier', 'filter', 'l'], ['leaf drop']],
    [['config', 'ts', 'restore', ''], nameLists.backups],
    [['add', 'filter', 'f', 'rule', 'h'], ['hostname']],
    [['config', 'ts', 'notifier', 'explain', 'severity', 'W'], ['WARNING']],
    [['show', 'bgp', 'around', 'b'], ['before-upgrade']],
    [['--h'], ['--help']],
  ])('%j', async (words, expected) => {
    const { out } = await checkout.run(['__complete', ...words])
    expect(out.split('\n').filter((line) => line !== '')).toEqual(expected)
  })

  it('a bare hostname is recognized, and gets a specific error', async () => {
    expect((await checkout.run(['leaf01'])).err).toBe(
      'netq: leaf01 is a hostname and must be followed by a command, for example: netq leaf01 show interfaces\n',
    )
    expect(await checkout.run(['leaf9'])).toMatchObject({
      status: 3,
      err: 'netq: unknown command `leaf9`.\nTo list all commands, run: netq help list\n',
    })
  })
})

/** Puts the netq under test first on the PATH. */
const environment = () => ({
  ...process.env,
  PATH: `${checkout.directory}/bin:${process.env.PATH}`,
  NETQ_ROOT: checkout.root,
  NETQ_DEMO: '',
})

/** Runs a shell and returns its combined output. */
function shell(argv: readonly [string, ...string[]]): Promise<string> {
  const child = spawn(argv[0], argv.slice(1), {
    env: environment(),
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  let out = ''
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding('utf8').on('data', (text) => (out += text))
  return new Promise((resolve, reject) => child.on('error', reject).on('close', () => resolve(out)))
}

describe('the generated completion scripts', () => {
  it('bash completes names with spaces and addresses with colons', async () => {
    const line = (words: string, ...split: readonly string[]) =>
      `source <(netq completion bash); COMP_LINE="${words}"; COMP_WORDS=(${split.length > 0 ? split.join(' ') : words}); COMP_CWORD=$((\${#COMP_WORDS[@]} - 1)); _netq; printf '%s\\n' "\${COMPREPLY[@]}"`
    const replies = (words: string, ...split: readonly string[]) =>
      shell(['bash', '-c', line(words, ...split)])
    expect(await replies('netq leaf01 show interfaces swp')).toBe('swp1\nswp2\n')
    expect(await replies('netq del notifier filter ', 'netq del notifier filter ""')).toBe(
      'leaf\\ drop\ndefault\n',
    )
    const name = 'netq show bgp fe80::2'
    expect(await replies(name, 'netq show bgp fe80 :: 2')).toBe('2f\n22\n')
    expect(await replies(`${name}2 js`, 'netq show bgp fe80 :: 22 js')).toBe('json\n')
    expect(await replies('netq show ipv6 routes ::/0 js', 'netq show ipv6 routes :: /0 js')).toBe('json\n')
  })

  it('bash completes interactively', async () => {
    const terminal = new PseudoTerminal('bash --norc --noprofile -i', environment())
    // bash rings the bell if there are several candidates.
    const waitForText = (text: string) =>
      until(text, () => terminal.output.replaceAll('\x07', '').includes(text))
    terminal.type(`PS1=; source <(netq completion bash); echo rea""dy\n`)
    await waitForText('ready')
    terminal.type('netq show bgp fe80::3\t')
    await waitForText('fe80::33 ')
    terminal.type('js\t')
    await waitForText('fe80::33 json')
    terminal.type("\x15netq query 'select * from bgp_ch\t")
    await waitForText('from bgp_changes')
    terminal.type(' where stateA\t =')
    await waitForText('where stateAfter =')
    terminal.type('\x15exit\n')
    expect(await terminal.exited).toBe(0)
  })

  it('zsh completes interactively', async () => {
    expect(spawnSync('zsh', ['--version']).status, 'zsh is installed').toBe(0)
    const script = `
      zmodload zsh/zpty
      zpty shell zsh -f -i
      zpty -w shell 'PS1=; autoload -U compinit; compinit -u -d ${checkout.directory}/dump; source <(netq completion zsh); print rea""dy'
      zpty -r shell seen '*ready*'
      zpty -w -n shell 'netq leaf01 show interfaces sw'
      zpty -w -n shell $'\\t'
      zpty -r shell seen '*swp*'
      zpty -w -n shell $'2 js\\t'
      zpty -r shell seen '*json*'
      print -r -- "$seen"
      zpty -w -n shell $'\\x15'"netq query 'select * from bgp where peerHo"$'\\t'
      zpty -r shell seen '*stname*'
      zpty -d shell`
    expect(await shell(['zsh', '-f', '-c', script])).toContain('json')
  })
})
