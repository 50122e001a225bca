import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { expect } from 'vitest'
import { type InstallPaths, resolvePaths } from '../../../src/base/platform/paths.ts'
import { buildCommands } from '../../../src/cli/commands/index.ts'
import { getCommandGrammar } from '../../../src/cli/core/command.ts'
import { runCommandLine } from '../../../src/cli/main.ts'
import { tables } from '../../../src/tables/index.ts'
import { A, B, C } from '../../support/server/model/reports.ts'
import { expandRequired } from './commands.ts'
import { describeColumns, describeJson } from './describe.ts'
import { createSampleApi, writeSampleFiles } from './sample-server.ts'

/** Commands that succeed, besides every `show` that is not a query. */
const OTHER_COMMANDS = [
  ...[A, B, C].map((ip) => `config ts show server ${ip}`),
  'config ts check',
  'config ts notifier explain',
  // Its JSON lines have the form of every command that changes something.
  'config ts status notifier',
]

/** Commands that fail: unknown, refused, and unanswered because no netqd runs. */
const FAILING_COMMANDS = ['show nothing', 'config ts show server 10.9.9.9', 'show agents']

/** Runs the CLI against sample data, and lists the exit statuses, JSON keys and column headers. */
export async function listConfigFacts(): Promise<string[]> {
  const paths = resolvePaths(mkdtempSync(join(tmpdir(), 'contract-')))
  const api = createSampleApi(paths)
  try {
    writeSampleFiles(paths)
    mkdirSync(dirname(paths.ctsAuthSocket), { recursive: true })
    await api.listen({ path: paths.ctsAuthSocket })
    const facts: string[] = []
    for (const command of [...listShowCommands(), ...OTHER_COMMANDS, ...FAILING_COMMANDS]) {
      const text = await runCli(paths, command)
      const json = await runCli(paths, `${command} json`)
      if (FAILING_COMMANDS.includes(command)) facts.push(`exit ${command}: ${json.status}`)
      else expect(json.status, `${command} needs sample data in sample-server.ts: ${json.out}`).toBe(0)
      const name = command.replace(/ [\d.]+$/, FAILING_COMMANDS.includes(command) ? ' <unknown>' : ' <ip>')
      facts.push(...describeColumns(name, text.out))
      // One document, which may be indented, or one per line.
      for (const document of json.out.split(/\n(?=\{)/))
        facts.push(...describeJson(`json ${name}`, JSON.parse(document)))
    }
    return facts
  } finally {
    await api.close()
    rmSync(paths.root, { recursive: true })
  }
}

function listShowCommands(): string[] {
  return buildCommands(tables)
    .filter(({ handledBy, usage }) => handledBy !== 'netqd' && /^(config (ts )?)?show /.test(usage))
    .flatMap((command) => expandRequired(getCommandGrammar(command).root))
}

async function runCli({ root }: InstallPaths, command: string): Promise<{ status: number; out: string }> {
  let out = ''
  const io = {
    out: async (text: string | Uint8Array) => {
      out += Buffer.from(text)
    },
    err: async () => {},
    confirm: async () => undefined,
  }
  const status = await runCommandLine(command.split(' '), { NETQ_ROOT: root }, io)
  return { status, out }
}
