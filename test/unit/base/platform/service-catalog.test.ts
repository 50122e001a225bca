import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { expandServices } from '../../../../scripts/deb-contents.ts'
import { resolvePaths } from '../../../../src/base/platform/paths.ts'
import {
  filterServices,
  getServiceDeclaration,
  listServicesInStopOrder,
  SERVICE_CATALOG,
  type ServiceName,
} from '../../../../src/base/platform/service-catalog.ts'

const packaging = join(import.meta.dirname, '../../../../packaging')
const read = (...parts: string[]) => readFileSync(join(packaging, ...parts), 'utf8')
const names = Object.keys(SERVICE_CATALOG) as ServiceName[]
/** One-shot units, which are not in the catalog. */
const ONE_SHOT_UNITS = ['cts-backup.service', 'netq-appliance.service']

test.each(names)('%s has a unit that runs the declared command', (name) => {
  const { unit, command, nodeOptions = [], writesOwnLog } = getServiceDeclaration(name)
  const text = read('units', `${unit}.service`)
  const [started] = /^ExecStart=.*$/m.exec(text) ?? []
  const file = command?.find((word) => typeof word === 'object')?.file
  const script = ['/usr/lib/netq/bin/node', ...nodeOptions, `/usr/lib/netq/${name}.js`].join(' ')
  const program = command ? resolvePaths('/')[file!] : script
  expect(started).toContain(program)
  if (!writesOwnLog) expect(text).toMatch(new RegExp(`^SyslogIdentifier=${name}$`, 'm'))
})

test.each(names)('%s runs in a container as its unit says', (name) => {
  const {
    unit,
    rootGroup,
    user = 'netqd',
    umask,
    directories = {},
    requires,
    stopTimeoutS,
    watchdogS,
  } = getServiceDeclaration(name)
  const text = read('units', `${unit}.service`)
  const get = (key: string) => new RegExp(`^${key}=(.*)$`, 'm').exec(text)?.[1]
  const unitDirectories = Object.entries({ StateDirectory: '/var/lib', RuntimeDirectory: '/run' })
    .filter(([key]) => get(key) !== undefined)
    .map(([key, parent]) => [`${parent}/${get(key)}`, Number.parseInt(get(`${key}Mode`) ?? '0755', 8)])
  expect(`${get('User') ?? 'root'}:${get('Group') ?? 'root'}`).toBe(
    rootGroup ? `root:${rootGroup}` : `${user}:netqd`,
  )
  expect(Object.fromEntries(unitDirectories)).toEqual(directories)
  expect(/^ConditionPathExists=(\/usr\/.*)$/m.exec(text)?.[1]).toBe(requires)
  expect([get('UMask'), get('TimeoutStopSec'), get('WatchdogSec')]).toEqual([
    umask,
    `${stopTimeoutS}`,
    watchdogS?.toString(),
  ])
})

test('every service unit is declared in the catalog', () => {
  const units = readdirSync(join(packaging, 'units')).filter((file) => file.endsWith('.service'))
  expect(units.sort()).toEqual(
    [...ONE_SHOT_UNITS, ...names.map((name) => `${getServiceDeclaration(name).unit}.service`)].sort(),
  )
})

test('package scripts and log configs are generated from the catalog', () => {
  for (const name of ['netq-agent', 'netq-ts'] as const) {
    const packageServices = filterServices((declared) => declared.package === name)
    const postinst = expandServices(name, read(name, 'postinst'))
    const prerm = expandServices(name, read(name, 'prerm'))
    const postrm = expandServices(name, read(name, 'postrm'))
    const logrotate = expandServices(name, read(name, 'logrotate.conf'))
    const rsyslog = expandServices(name, read(name, 'rsyslog.conf'))
    for (const serviceName of packageServices) {
      const { unit, log, supervisedByCtsAuth, writesOwnLog } = getServiceDeclaration(serviceName)
      expect(prerm, `${serviceName} is stopped`).toContain(`${unit}.service`)
      expect(postrm, `${serviceName} is purged`).toContain(`${unit}.service`)
      if (!supervisedByCtsAuth) expect(postinst, `${serviceName} is enabled`).toContain(`${unit}.service`)
      expect(logrotate, `${serviceName}'s log is rotated`).toContain(`/${log}\n`)
      if (!writesOwnLog) expect(rsyslog, `${serviceName}'s log is written`).toContain(`"${serviceName}"`)
    }
    // No template hardcodes a service name.
    for (const file of ['postinst', 'prerm', 'postrm', 'rsyslog.conf'])
      expect(read(name, file)).not.toMatch(/netq-(stats-pushd|influxdb|notifier)\.service|"netq-notifier"/)
  }
  const appliance = expandServices('netq-ts', read('units/netq-appliance.service'))
  expect(appliance).toContain('netq-stats-pushd.service')
  expect(appliance).not.toContain('netq-gui')
})

test('stops supervisors first and dependencies last', () => {
  expect(listServicesInStopOrder()).toEqual([
    ...[
      'cts-auth',
      'netqd',
      'netq-gui',
      'netq-stats-pushd',
      'netq-influxdb',
      'netq-poller',
      'netq-history',
      'netq-notifier',
      'sentinel',
      'redis',
    ],
  ])
})

test('each service has its own log under the root', () => {
  const { logs } = resolvePaths('/tmp/x')
  expect(logs.redis).toBe('/tmp/x/var/log/cts/cts-redis.log')
  expect(new Set(Object.values(logs)).size).toBe(names.length)
})
