/** The agent's units must start on Debian 10, which has systemd 241 and which the lab cannot boot. */
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { agentUnits, unitText } from '../../../scripts/deb-contents.ts'

const BOOLEAN = /^(yes|no)$/
const NUMBER = /^\d+$/
const ANY = /^/
const PATHS = /^(-?\/\S+ ?)+$/
const listOf = (word: string) => new RegExp(`^~?((${word})( |$))*$`)

/** The directives in use, with the values that systemd 241 accepts. Check its manual before adding one. */
const ACCEPTED: Readonly<Record<string, RegExp>> = Object.fromEntries(
  (
    [
      [
        ANY,
        'Description Documentation Wants After PartOf WantedBy SyslogIdentifier User Group StateDirectory',
      ],
      [
        BOOLEAN,
        'NoNewPrivileges ProtectHome PrivateTmp PrivateDevices PrivateUsers RemoveIPC LockPersonality',
      ],
      [BOOLEAN, 'ProtectKernelTunables ProtectKernelModules ProtectControlGroups RestrictNamespaces'],
      [BOOLEAN, 'RestrictRealtime'],
      [listOf('[a-z]+'), 'SupplementaryGroups'],
      [NUMBER, 'RestartSec WatchdogSec TimeoutStopSec'],
      [PATHS, 'ReadWritePaths InaccessiblePaths'],
      [/^(simple|exec|oneshot|notify)$/, 'Type'],
      [/^[-+]*\/[^%$]+$/, 'ExecStart'],
      [/^(no|always|on-failure)$/, 'Restart'],
      [/^(yes|full|strict)$/, 'ProtectSystem'],
      [/^private$/, 'KeyringMode'],
      [/^native$/, 'SystemCallArchitectures'],
      [/^EPERM$/, 'SystemCallErrorNumber'],
      [listOf('AF_(UNIX|INET6?|NETLINK|PACKET)'), 'RestrictAddressFamilies'],
      // An unknown group or capability is dropped from the list, which would deny what the service needs.
      [listOf('@(system-service|privileged|resources|mount)|seccomp|bpf|setns|capset'), 'SystemCallFilter'],
      [listOf('CAP_(?!BPF|PERFMON|CHECKPOINT_RESTORE)[A-Z_]+'), 'CapabilityBoundingSet AmbientCapabilities'],
    ] as const
  ).flatMap(([values, names]) => names.split(' ').map((name) => [name, values])),
)

/** Later directives that only restrict a service. systemd 241 ignores them with a warning. */
const IGNORED =
  'ProtectHostname RestrictSUIDSGID ProtectKernelLogs ProtectClock ProtectProc ProcSubset'.split(' ')

it('the agent may list tcx programs', () => {
  const unit = unitText(join(import.meta.dirname, '../../..'), 'netq-agent.service')
  expect(unit).toMatch(/^SystemCallFilter=bpf$/m)
  expect(unit).toMatch(/^CapabilityBoundingSet=.*CAP_NET_ADMIN/m)
})

it.each(agentUnits)('%s needs nothing newer than systemd 241', (unit) => {
  const settings = [...unitText(join(import.meta.dirname, '../../..'), unit).matchAll(/^(\w+)=(.*)$/gm)]
  expect(settings.length).toBeGreaterThan(20)
  const refused = settings.filter(
    ([, name = '', value = '']) => !IGNORED.includes(name) && !ACCEPTED[name]?.test(value),
  )
  expect(refused.map(([line]) => line)).toEqual([])
})
