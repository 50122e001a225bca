import { expect, it } from 'vitest'
import { linuxLinkTable } from '../../../../../src/collect/linux/link/link.ts'
import { linkTable } from '../../../../../src/tables/link/link.ts'
import { renderRows } from '../../../../support/tables/fixtures.ts'

/** The inputs are written from libteam's source. `test/machines/kernel-daemons.test.ts` has a real teamd. */
function parse(teamd: string | undefined, memberFlags = ['UP', 'LOWER_UP']) {
  const common = { link_type: 'ether', operstate: 'UP' }
  const interfaces = [
    { ...common, ifname: 'Ethernet0', flags: memberFlags, master: 'PortChannel1' },
    { ...common, ifname: 'PortChannel1', flags: ['UP'], linkinfo: { info_kind: 'team' } },
  ]
  return linuxLinkTable.parse([JSON.stringify(interfaces), undefined, teamd])
}

function formatLacpDump(changes: object = {}): string {
  const selected = { state: 'current', selected: true, aggregator: { selected: true } }
  const runner = {
    ...selected,
    actor_lacpdu_info: { state: 61 },
    partner_lacpdu_info: { state: 63 },
    ...changes,
  }
  return `team PortChannel1\n${JSON.stringify({ setup: { runner_name: 'lacp' }, ports: { Ethernet0: { runner } } })}\n`
}

it.each([
  ['in sync', {}, 'up', ['Ethernet0']],
  ['without a partner', { state: 'defaulted', selected: false }, 'no partner', []],
  ['in fallback mode', { state: 'defaulted' }, 'no partner', ['Ethernet0']],
  ['whose partner fell silent', { state: 'expired' }, 'no partner', []],
  ['cabled to another switch', { aggregator: { selected: false } }, 'not aggregated', []],
  ['whose partner is on standby', { partner_lacpdu_info: { state: 7 } }, 'not in sync', []],
])('reports a member %s', (_, changes, lacp, active) => {
  expect(parse(formatLacpDump(changes))).toMatchObject([{ lacp }, { type: 'team', mode: 'lacp', active }])
})

it("trusts the kernel's link state over an older dump", () => {
  expect(parse(formatLacpDump(), ['UP'])).toMatchObject([{ lacp: 'down' }, { active: [] }])
})

it.each([undefined, 'team PortChannel1\n\n', 'team PortChannel1\n{"setup": {'])(
  'lists a team among the bonds, with unknown active members if teamd printed %j',
  (teamd) => {
    expect(parse(teamd)).toMatchObject([{ lacp: null }, { mode: null, active: null }])
    expect(renderRows(linkTable.shows[1]!, parse(teamd), { bond: true })).toEqual([
      'PortChannel1 | team | up | default | Members: Ethernet0, Active: unknown',
    ])
  },
)
