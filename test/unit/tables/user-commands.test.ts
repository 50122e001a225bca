import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { UserCommandRunner } from '../../../src/agent/user-commands.ts'
import { readNetqConfig } from '../../../src/base/config/netq-yml.ts'
import { readFileIfExists } from '../../../src/base/platform/files.ts'
import { resolvePaths } from '../../../src/base/platform/paths.ts'
import { linuxServicesTable } from '../../../src/collect/linux/host/services.ts'
import { servicesTable } from '../../../src/tables/host/services.ts'
import { renderRows } from '../../support/tables/fixtures.ts'

function node(yml: string) {
  const root = mkdtempSync(join(tmpdir(), 'commands-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  const paths = resolvePaths(root)
  mkdirSync(paths.netqConfigDir, { recursive: true })
  writeFileSync(join(paths.netqConfigDir, 'netq-agent-commands.yml'), yml)
  return { root, paths }
}

/** Uses the forms in the NetQ manual: a period as a string, and a command as a one-element list. */
const commands = (markerFile: string) => `user-commands:
  - service: misc
    commands:
      - period: "60"
        key: kept
        command: "echo said && touch ${markerFile}"
  - service: web
    commands:
      - period: 60
        key: ping
        run: always
        command: ['exit 7 # https://example.org/']
      - period: 60
        key: words
        run: always
        command: [test, "it's one", '=', "it's one"]
      - period: 60
        key: missing
        run: always
        command: no-such-program
  - service: no-such-service-of-systemd
    commands: [{ period: 60, key: unmeant, command: 'true' }]
`

it('runs user-defined commands and shows them as services', async () => {
  const { root, paths } = node('')
  writeFileSync(join(paths.netqConfigDir, 'netq-agent-commands.yml'), commands(join(root, 'mark')))
  const { userCommands } = await readNetqConfig(paths)
  const logged: string[] = []
  const record = (message: string) => void logged.push(message)
  const log = { debug: record, info: record, warning: record, error: record }
  const running = new UserCommandRunner({
    commands: userCommands,
    file: paths.agentCommands,
    server: 'ts',
    log,
  })
  running.start()
  onTestFinished(() => running.stop())
  const shown = (args = {}) =>
    renderRows(
      servicesTable.shows[0]!,
      linuxServicesTable.parse(['', '', readFileIfExists(paths.agentCommands)]),
      args,
    ).map((line) =>
      line
        .split(' | ')
        .filter((_, index) => [0, 6].includes(index))
        .join(' '),
    )
  await expect
    .poll(() => shown())
    .toEqual(['misc:kept ok', 'web:missing error', 'web:ping error', 'web:words ok'])
  expect(existsSync(join(root, 'mark'))).toBe(true)
  expect(shown({ name: 'web', status: true, ok: true })).toEqual(['web:words ok'])
  expect(logged.sort()).toEqual([
    'user command web:missing failed: a required program is not installed',
    'user command web:ping failed: the script "web:ping" exited with status 7',
  ])
})

it('reports every configuration error with its line', async () => {
  const { paths } = node(`user-commands:
  - service: web
    commands:
      - { period: 5, key: ping, command: 'true' }
      - { period: 60, key: ping, command: [] }
      - { period: 60, key: a b, command: 'true', run: sometimes }
      - { period: 60, key: a, command: 'true', always: yes }
`)
  const errors = await readNetqConfig(paths).catch((error: Error) => error.message.split('\n'))
  const file = join(paths.netqConfigDir, 'netq-agent-commands.yml')
  expect(errors).toEqual([
    `${file}, line 4: \`period\` must be a whole number of seconds from 10 to 86400`,
    `${file}, line 5: \`command\` must be a shell command line, or a list with a program and its arguments`,
    `${file}, line 6: \`key\` must be 1 to 64 letters, digits, dots, dashes or underscores`,
    `${file}, line 6: \`run\` must be \`always\` or omitted`,
    `${file}, line 7: unknown key \`always\` (valid keys: period, key, command, run)`,
  ])
})
