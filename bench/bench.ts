import { errorMessage } from '../src/platform/log.ts'
import { agent } from './agent.ts'
import { runMadeUpNodes } from './agents-child.ts'
import { backup } from './backup.ts'
import { checks } from './checks.ts'
import { cli } from './cli.ts'
import { consoles } from './console.ts'
import { failover, processLost, switchover } from './failover.ts'
import { formation } from './formation.ts'
import { type Asked, type Bench, Findings } from './frame.ts'
import { fullTable } from './full-table.ts'
import { history } from './history.ts'
import { ingest } from './ingest.ts'
import { latency } from './latency.ts'
import { scale } from './scale.ts'
import { tls } from './tls.ts'

const benches: Record<string, Bench> = {
  failover,
  switchover,
  process: processLost,
  formation,
  ingest,
  latency,
  scale,
  agent,
  'full-table': fullTable,
  cli,
  tls,
  history,
  backup,
  checks,
  console: consoles,
}

const usage = `Usage: npm run bench -- <benchmark> [part...] [trials] [--minutes N] [--agents N]
${Object.values(benches)
  .map((bench) => bench.usage)
  .join('\n')}
`

async function main(words: readonly string[]): Promise<number> {
  const [what = '', ...rest] = words
  // The entry point of the child processes of bench/agents.ts.
  if (what === 'synthetic-nodes') return runMadeUpNodes(rest[0]!)
  const bench = Object.hasOwn(benches, what) ? benches[what] : undefined
  const asked = askedFor(rest)
  if (!bench || !asked) {
    process.stderr.write(usage)
    return 2
  }
  const findings = new Findings()
  try {
    await bench.run(asked, findings)
  } catch (error) {
    findings.wrong(`the benchmark was aborted: ${errorMessage(error)}`)
  }
  process.stdout.write(findings.summary(`npm run bench -- ${words.join(' ')}`))
  return findings.failed ? 1 : 0
}

/** Parses the arguments after the benchmark's name; undefined if they are invalid. */
function askedFor(words: readonly string[]): Asked | undefined {
  const asked: { -readonly [K in keyof Asked]: Asked[K] } & { parts: string[] } = { parts: [] }
  for (let i = 0; i < words.length; i++) {
    const option = /^--(minutes|agents)$/.exec(words[i]!)?.[1] as 'minutes' | 'agents' | undefined
    const number = Number(option ? words[++i] : words[i])
    if (Number.isNaN(number) && !option && /^[a-z]/.test(words[i]!)) asked.parts.push(words[i]!)
    else if (!(number > 0)) return undefined
    else asked[option ?? 'trials'] = number
  }
  return asked
}

main(process.argv.slice(2)).then(
  (status) => process.exit(status),
  (error: unknown) => {
    process.stderr.write(`bench: ${errorMessage(error)}\n`)
    process.exit(1)
  },
)
