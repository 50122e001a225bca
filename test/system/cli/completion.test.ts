import { spawn, spawnSync } from 'node:child_process'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { ShowRequest } from '../../../src/model/protocol/local-api.ts'
import { COMPLETION_QUERY } from '../../../src/model/queries/specs.ts'
import { resolvePaths } from '../../../src/platform/paths.ts'
import { Daemon } from '../../support/cli/daemon.ts'
import { Program } from '../../support/cli/program.ts'
import { Terminal } from '../../support/cli/terminal.ts'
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
const known = {
  servers: ['10.0.0.5', '10.0.0.6'],
  backups: ['appendonly.aof_master_2026-11-23_194221.gz'],
  integrations: ['ops', 'pd'],
  slack: ['ops'],
  filter: ['leaf drop', 'default'],
}

let program: Program
const daemons: Daemon[] = []
beforeAll(async () => {
  program = Program.make()
  const { netqdSocket, ctsAuthSocket } = resolvePaths(program.root)
  daemons.push(
    await Daemon.listen(netqdSocket, async ({ body }, response) => {
      expect(body).toMatchObject({ question: COMPLETION_QUERY })
      response.end((await show(body as ShowRequest, reader, NOW)).body)
    }),
    await Daemon.listen(ctsAuthSocket, (_asked, response) => response.end(JSON.stringify(known))),
  )
})
afterAll(async () => {
  for (const daemon of daemons) await daemon.close()
  program.remove()
})

describe('what a word may become', () => {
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
      ['config', 'ts', 'notifier', 'test', ''],
      ['ops', 'pd'],
    ],
    [['config', 'ts', 'del', 'notifier', 'slack', ''], ['ops']],
    [['config', 'ts', 'del', 'notifier', 'filter', 'l'], ['leaf drop']],
    [['config', 'ts', 'restore', ''], known.backups],
    [['config', 'ts', 'add', 'notifier', 'filter', 'f', 'rule', 'h'], ['hostname']],
    [['config', 'ts', 'notifier', 'explain', 'severity', 'W'], ['WARNING']],
    [['show', 'bgp', 'around', 'b'], ['before-upgrade']],
    [['--h'], ['--help']],
  ])('%j', async (words, expected) => {
    const { out } = await program.run(['__complete', ...words])
    expect(out.split('\n').filter((line) => line !== '')).toEqual(expected)
  })

  it('a host that is typed alone is no command, and is known as a host', async () => {
    expect((await program.run(['leaf01'])).err).toBe(
      'netq: leaf01 is a host; what to show of it is missing: netq leaf01 show interfaces\n',
    )
    expect(await program.run(['leaf9'])).toMatchObject({
      status: 3,
      err: 'netq: there is no command `leaf9`.\nAll commands: netq help list\n',
    })
  })
})

/** With this netq first on the PATH. */
const environment = () => ({
  ...process.env,
  PATH: `${program.folder}/bin:${process.env.PATH}`,
  NETQ_ROOT: program.root,
  NETQ_DEMO: '',
})

/** Runs a script of a shell. */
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

describe('the shells complete with the scripts that it prints', () => {
  it('bash, names with spaces and addresses with colons too', async () => {
    const line = (words: string, ...split: readonly string[]) =>
      `source <(netq completion bash); COMP_LINE="${words}"; COMP_WORDS=(${split.length > 0 ? split.join(' ') : words}); COMP_CWORD=$((\${#COMP_WORDS[@]} - 1)); _netq; printf '%s\\n' "\${COMPREPLY[@]}"`
    const replies = (words: string, ...split: readonly string[]) =>
      shell(['bash', '-c', line(words, ...split)])
    expect(await replies('netq leaf01 show interfaces swp')).toBe('swp1\nswp2\n')
    expect(
      await replies('netq config ts del notifier filter ', 'netq config ts del notifier filter ""'),
    ).toBe('leaf\\ drop\ndefault\n')
    const name = 'netq show bgp fe80::2'
    expect(await replies(name, 'netq show bgp fe80 :: 2')).toBe('2f\n22\n')
    expect(await replies(`${name}2 js`, 'netq show bgp fe80 :: 22 js')).toBe('json\n')
    expect(await replies('netq show ipv6 routes ::/0 js', 'netq show ipv6 routes :: /0 js')).toBe('json\n')
  })

  it('bash, at its prompt', async () => {
    const terminal = new Terminal('bash --norc --noprofile -i', environment())
    // Where there is more than one choice, it rings.
    const seen = (text: string) => until(text, () => terminal.shown.replaceAll('\x07', '').includes(text))
    terminal.type(`PS1=; source <(netq completion bash); echo rea""dy\n`)
    await seen('ready')
    terminal.type('netq show bgp fe80::3\t')
    await seen('fe80::33 ')
    terminal.type('js\t')
    await seen('fe80::33 json')
    terminal.type("\x15netq query 'select * from bgp_ch\t")
    await seen('from bgp_changes')
    terminal.type(' where stateA\t =')
    await seen('where stateAfter =')
    terminal.type('\x15exit\n')
    expect(await terminal.ended).toBe(0)
  })

  it('zsh, at its prompt', async () => {
    expect(spawnSync('zsh', ['--version']).status, 'zsh is installed').toBe(0)
    const script = `
      zmodload zsh/zpty
      zpty shell zsh -f -i
      zpty -w shell 'PS1=; autoload -U compinit; compinit -u -d ${program.folder}/dump; source <(netq completion zsh); print rea""dy'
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
