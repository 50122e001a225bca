import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { readTableSource } from '../../../../src/agent/sources/read-source.ts'
import { parseTeams, teamSource } from '../../../../src/collect/linux/link/team.ts'
import { createTempDir } from '../../../support/agent/helpers.ts'

/** Uses stand-ins for SONiC's programs. `test/machines/kernel-daemons.test.ts` has a real teamd. */
it("enters SONiC's teamd container once for all port channels", async () => {
  const host = createTempDir()
  const container = createTempDir()
  const install = (path: string, script: string) =>
    writeFileSync(path, `#!/bin/sh\n${script}\n`, { mode: 0o755 })
  install(join(host, 'ip'), 'for n in 1 2 3; do echo "$n: PortChannel$n: <UP> mtu 9100"; done')
  install(join(host, 'teamdctl'), 'docker exec -i teamd teamdctl "$@"')
  install(join(host, 'docker'), `echo "$1 $2" >>${host}/calls; shift 2; PATH=${container}:$PATH exec "$@"`)
  install(
    join(container, 'teamdctl'),
    `[ "$2" != PortChannel2 ] && echo '{"setup": {"runner_name": "lacp"}}'`,
  )
  vi.stubEnv('PATH', `${host}:${process.env.PATH}`)
  onTestFinished(() => void vi.unstubAllEnvs())
  const result = await readTableSource(teamSource, 60_000, new AbortController().signal)
  const teams = parseTeams(result.kind === 'output' ? result.text : '')
  expect([...teams.keys()]).toEqual(['PortChannel1', 'PortChannel3'])
  expect(readFileSync(join(host, 'calls'), 'utf8')).toBe('exec teamd\n')
})
