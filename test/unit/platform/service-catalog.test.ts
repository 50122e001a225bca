import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { expandServices } from '../../../scripts/deb-contents.ts'
import { resolvePaths } from '../../../src/platform/paths.ts'
import {
  filterServices,
  getServiceDeclaration,
  listServicesInStopOrder,
  SERVICE_CATALOG,
  type ServiceName,
} from '../../../src/platform/service-catalog.ts'

const packaging = join(import.meta.dirname, '../../../packaging')
const read = (...parts: string[]) => readFileSync(join(packaging, ...parts), 'utf8')
const names = Object.keys(SERVICE_CATALOG) as ServiceName[]
/** What systemd runs besides, for a moment. */
const NO_SERVICES = ['cts-backup.service', 'netq-appliance.service']

test.each(names)('%s has a unit, which runs what is declared', (name) => {
  const { unit, command, writesOwnLog } = getServiceDeclaration(name)
  const text = read('units', `${unit}.service`)
  const [started] = /^ExecStart=.*$/m.exec(text) ?? []
  const file = command?.find((word) => typeof word === 'object')?.file
  const program = command ? resolvePaths('/')[file!] : `/usr/lib/netq/node /usr/lib/netq/${name}.js`
  expect(started).toContain(program)
  if (!writesOwnLog) expect(text).toMatch(new RegExp(`^SyslogIdentifier=${name}$`, 'm'))
})

test('there is no unit of a service that is not declared', () => {
  const units = readdirSync(join(packaging, 'units')).filter((file) => file.endsWith('.service'))
  expect(units.sort()).toEqual(
    [...NO_SERVICES, ...names.map((name) => `${getServiceDeclaration(name).unit}.service`)].sort(),
  )
})

test('what the packages do with a service, they take from its declaration', () => {
  for (const name of ['netq-agent', 'netq-ts'] as const) {
    const own = filterServices((declared) => declared.package === name)
    const [postinst, prerm, postrm] = ['postinst', 'prerm', 'postrm'].map((file) =>
      expandServices(name, read(name, file)),
    )
    const [logrotate, rsyslog] = ['logrotate.conf', 'rsyslog.conf'].map((file) =>
      expandServices(name, read(name, file)),
    )
    for (const one of own) {
      const { unit, log, supervisedByCtsAuth, writesOwnLog } = getServiceDeclaration(one)
      expect(prerm, `${one} is stopped`).toContain(`${unit}.service`)
      expect(postrm, `${one} is forgotten`).toContain(`${unit}.service`)
      if (!supervisedByCtsAuth) expect(postinst, `${one} is switched on`).toContain(`${unit}.service`)
      expect(logrotate, `${one}'s log is rotated`).toContain(`/${log}\n`)
      if (!writesOwnLog) expect(rsyslog, `${one}'s log is written`).toContain(`"${one}"`)
    }
    // Nowhere is one of them named a second time.
    for (const file of ['postinst', 'prerm', 'postrm', 'rsyslog.conf'])
      expect(read(name, file)).not.toMatch(/netq-(stats-pushd|influxdb|notifier)\.service|"netq-notifier"/)
  }
  const appliance = expandServices('netq-ts', read('units/netq-appliance.service'))
  expect(appliance).toContain('netq-stats-pushd.service')
  expect(appliance).not.toContain('netq-gui')
})

test('a server is stopped from those who start others to those who are worked with', () => {
  expect(listServicesInStopOrder()).toEqual([
    ...[
      'cts-auth',
      'netqd',
      'netq-gui',
      'netq-stats-pushd',
      'netq-influxdb',
      'netq-history',
      'netq-notifier',
      'sentinel',
      'redis',
    ],
  ])
})

test('each has a log of its own, below the root', () => {
  const { logs } = resolvePaths('/tmp/x')
  expect(logs.redis).toBe('/tmp/x/var/log/cts/cts-redis.log')
  expect(new Set(Object.values(logs)).size).toBe(names.length)
})
