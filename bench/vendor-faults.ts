/** Faults for `vendor-fabrics.ts`, as edits of what the devices printed. */

import type { RecordedCommands } from '../lab/replay/recorded-runner.ts'

export type Recording = Readonly<Record<string, { readonly os: string; readonly commands: RecordedCommands }>>

/** Replaces text in the outputs of the commands that contain `command`. JSON is in its compact form. */
type Edit = readonly [hostname: string, command: string, pattern: RegExp, replacement: string]

export interface RecordedFault {
  readonly name: string
  readonly edits: readonly Edit[]
  /** The check that must fail, and what `explain` must name. */
  readonly check: string
  readonly cause: RegExp
}

const SESSION_DOWN = { name: 'a session is down', check: 'bgp', cause: /^leaf01 bgp 10\.0\.0\.21/ }
const SMALL_MTU = { name: 'an MTU is too small', check: 'mtu', cause: /^leaf01 .*1400/ }
const MISSING_VNI = { name: 'a VNI is missing', cause: /^leaf0[23] .*\b30\b/ }
const PEER_LOST = { name: 'the MLAG peer is lost', check: 'clag', cause: /^leaf01 clag/ }

/** By the name of the recording. */
export const FAULTS: Readonly<Record<string, readonly RecordedFault[]>> = {
  'eos-evpn': [
    {
      ...SESSION_DOWN,
      edits: [['leaf01', 'bgp neighbors', /BGP state is Established, up for \w+/, 'BGP state is Active']],
    },
    { ...SMALL_MTU, edits: [['leaf01', 'show interfaces', /("Ethernet1":\{.*?"mtu":)\d+/, '$11400']] },
    {
      ...MISSING_VNI,
      check: 'clag',
      edits: [
        ['leaf03', 'show interfaces', /,"30":\{"source":"","vni":30\}/, ''],
        ['leaf03', 'show interfaces', /"30":\{"remoteVtepAddr":.*?\}/, ''],
        ['leaf03', 'running-config', / +vxlan vlan 30 vni 30\\n/, ''],
      ],
    },
    {
      ...PEER_LOST,
      edits: [
        ['leaf01', 'mlag detail', /"negStatus":"connected"/, '"negStatus":"connecting"'],
        ['leaf01', 'mlag detail', /"state":"active"/, '"state":"inactive"'],
      ],
    },
  ],
  'nxos-evpn': [
    {
      ...SESSION_DOWN,
      edits: [
        ['leaf01', 'show bgp', /("neighbor(?:id)?":"10\.0\.0\.21".*?"state":)"Established"/g, '$1"Idle"'],
      ],
    },
    { ...SMALL_MTU, edits: [['leaf01', 'egrep', /(Ethernet1\/1 is.*?MTU )\d+/s, '$11400']] },
    {
      ...MISSING_VNI,
      check: 'clag',
      edits: [
        [
          'leaf03',
          'nve vni',
          /\{"if-name":"nve1","vni":"?30\b.*?\},|,\{"if-name":"nve1","vni":"?30\b.*?\}/,
          '',
        ],
        ['leaf03', 'running-config', / +member vni 30\n( {4}.*\n)*/, ''],
      ],
    },
    { ...PEER_LOST, edits: [['leaf01', 'show vpc', /"peer-ok"/, '"peer-link-down"']] },
  ],
  'junos-evpn': [
    {
      ...SESSION_DOWN,
      edits: [['leaf01', 'show bgp', /("peer-state":\[\{"data":)"Established"/, '$1"Active"']],
    },
    {
      ...SMALL_MTU,
      edits: [
        [
          'leaf01',
          'show interface',
          /("data":"xe-0\/0\/0".*?"mtu":\[\{"data":)"9214"(.*?"mtu":\[\{"data":)"9200"/,
          '$1"1414"$2"1400"',
        ],
      ],
    },
    {
      ...MISSING_VNI,
      check: 'reachability',
      edits: [
        [
          'leaf02',
          'evpn instance',
          /,\{"attributes":\{[^}]*\},"vlan-id":\[\{"data":"30"\}\],"domain-id".*?\}\]\}(?=\])/,
          '',
        ],
        ['leaf02', 'show configuration |', /vxlan \{\s*vni 30;\s*\}/, ''],
      ],
    },
  ],
}

/** Throws if an edit changes nothing. */
export function applyFault(recording: Recording, { name, edits }: RecordedFault): Recording {
  const edited = structuredClone(recording)
  for (const [hostname, command, pattern, replacement] of edits) {
    const commands = edited[hostname]!.commands as Record<string, unknown>
    const matching = Object.entries(commands).filter(
      ([text, output]) => text.includes(command) && toText(output).search(pattern) >= 0,
    )
    if (matching.length === 0)
      throw new Error(`${name}: no output of ${command} on ${hostname} has ${pattern}`)
    for (const [text, output] of matching) {
      const changed = toText(output).replace(pattern, replacement)
      commands[text] = typeof output === 'string' ? changed : JSON.parse(changed)
    }
  }
  return edited
}

function toText(output: unknown): string {
  if (typeof output !== 'string') return JSON.stringify(output)
  return output.trimStart().startsWith('{') ? JSON.stringify(JSON.parse(output)) : output
}
