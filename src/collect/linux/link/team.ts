import { parseJsonObject } from '../../../base/text/parse/json.ts'
import {
  defineScriptSource,
  type ExecSource,
  type JsonObject,
} from '../../../tables/core/source-definitions.ts'
import type { Row } from '../../../tables/core/table.ts'
import { isLacpInSync } from '../../../tables/link/lacp.ts'
import { getNumber, getObject, getString } from '../core/json-getters.ts'
import type { LinuxLink } from './interface-source.ts'

/** A port whose link has just come up is `expired` until its partner responds, for at most this long. */
const LACP_SHORT_TIMEOUT_MS = 3000

/**
 * Prints `team <name>` and the state from teamd, which runs LACP outside the kernel. On SONiC, teamdctl is a
 * script that enters a container, so the whole loop runs there instead. The poll follows the link table's
 * changes and not the kernel's events, so that a link failure is reported without waiting for teamd.
 */
export const teamSource: ExecSource = {
  ...defineScriptSource(
    'teamdctl',
    `set -f
set -- $(ip -o link show type team | cut -d: -f2)
[ $# = 0 ] && exit
dump='for team; do echo "team $team"; timeout --foreground 2 teamdctl -- "$team" state dump; echo; done'
enter=
grep -qsI 'docker exec' "$(command -v teamdctl)" && enter='docker exec teamd'
timeout 5 $enter sh -c "$dump" sh "$@"
:`,
    {
      follows: 'link',
      repeatAfterMs: (output) => (output.includes('"expired"') ? LACP_SHORT_TIMEOUT_MS : undefined),
    },
  ),
  subject: 'team',
  requiresProgram: 'teamdctl',
  isOptional: true,
  findUnseen: (output) =>
    (output.match(/^team \S+$/gm)?.length ?? 0) > parseTeams(output).size ? 'team-state' : undefined,
}

export interface TeamState {
  /** teamd's name for the mode, such as `lacp`, `activebackup` or `loadbalance`. */
  readonly runner: string
  readonly activePort: string | undefined
  /** By interface name. */
  readonly ports: JsonObject
}

/** Parses the output of `teamSource`. A team whose state is missing or malformed is left out. */
export function parseTeams(output = ''): Map<string, TeamState> {
  const teams = new Map<string, TeamState>()
  const [, ...sections] = output.split(/^team (\S+)$/m)
  for (let i = 0; i < sections.length; i += 2) {
    const state = parseJsonObject(sections[i + 1]) ?? {}
    const runner = getString(getObject(state, 'setup'), 'runner_name')
    const activePort = getString(getObject(state, 'runner'), 'active_port')
    if (runner) teams.set(sections[i]!, { runner, activePort, ports: getObject(state, 'ports') })
  }
  return teams
}

/** Returns the fields of a team's link row that come from teamd. */
export function toTeamFields(team: TeamState | undefined, members: readonly LinuxLink[]): Row {
  if (!team) return { mode: null, active: null }
  const active = members.filter((member) => isActiveMember(team, member))
  return { mode: team.runner, active: active.map(({ name }) => name) }
}

function isActiveMember(team: TeamState, member: LinuxLink): boolean {
  if (!member.flags.includes('LOWER_UP')) return false
  const port = getObject(team.ports, member.name)
  if (team.runner === 'activebackup') return team.activePort === member.name
  if (team.runner !== 'lacp') return getObject(port, 'link_watches').up === true
  // With SONiC's LACP fallback, one member without a partner is selected and carries traffic.
  const runner = getObject(port, 'runner')
  return getTeamLacpState(team, member) === 'up' || (runner.state === 'defaulted' && isAggregated(runner))
}

const isAggregated = (runner: JsonObject) =>
  runner.selected === true && getObject(runner, 'aggregator').selected === true

/**
 * Returns a member's LACP state in the terms used for bonds, or null without LACP. The kernel's link state
 * comes first, because it is newer than teamd's output.
 */
export function getTeamLacpState(team: TeamState, member: LinuxLink): string | null {
  if (team.runner !== 'lacp') return null
  const runner = getObject(getObject(team.ports, member.name), 'runner')
  if (!member.flags.includes('LOWER_UP') || runner.state === 'disabled') return 'down'
  if (runner.state === 'defaulted' || runner.state === 'expired') return 'no partner'
  if (!isAggregated(runner)) return 'not aggregated'
  const getPortState = (end: string) => getNumber(getObject(runner, `${end}_lacpdu_info`), 'state') ?? 0
  return isLacpInSync(getPortState('actor'), getPortState('partner')) ? 'up' : 'not in sync'
}
