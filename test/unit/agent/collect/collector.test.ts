import { appendFileSync, chmodSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, type ServerResponse } from 'node:http'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { TableCollector } from '../../../../src/agent/collect/collector.ts'
import { execCommand } from '../../../../src/agent/sources/exec.ts'
import { readFileIfExists } from '../../../../src/base/platform/files.ts'
import type { LinuxTableDefinition } from '../../../../src/collect/linux/core/linux-table.ts'
import { defineScriptSource, type UnixHttpSource } from '../../../../src/tables/core/source-definitions.ts'
import type { Row } from '../../../../src/tables/core/table.ts'
import { createRowSink, createTempDir, recordingLog, sampleTable } from '../../../support/agent/helpers.ts'
import { createPollGroup } from '../../../support/agent/poll-group.ts'

const FAST_POLL = { interval: 10 }

/** A directory of fake programs, each of which records its runs in a file. */
class Programs {
  readonly directory = createTempDir()

  write(name: string, body: string): string {
    const path = this.path(name)
    // Rename into place, so that a running shell never sees a partial script.
    writeFileSync(`${path}.new`, `#!/bin/sh\necho run >> ${path}.runs\n${body}\n`)
    chmodSync(`${path}.new`, 0o755)
    renameSync(`${path}.new`, path)
    return path
  }

  path(name: string): string {
    return join(this.directory, name)
  }

  runs(name: string): number {
    return (readFileIfExists(`${this.path(name)}.runs`) ?? '').split('\n').length - 1
  }
}

function collect(tables: readonly LinuxTableDefinition[], periodMs = 100, timeoutMs = 60_000) {
  const snapshots: { table: string; rows: readonly Row[] }[] = []
  const log = recordingLog()
  const sink = createRowSink({ onRows: (table, rows) => void snapshots.push({ table: table.name, rows }) })
  const collector = new TableCollector({ tables, sink, log, periodMs, timeoutMs })
  onTestFinished(() => collector.stop())
  const last = (table: string) => snapshots.findLast((entry) => entry.table === table)?.rows
  return { collector, snapshots, log, last }
}

it('polls every source each period and shares a source between tables', async () => {
  const programs = new Programs()
  const argv = [programs.write('ports', 'echo swp1 1')]
  const { collector, last } = collect([sampleTable('one', argv), sampleTable('two', argv)])
  collector.start()
  await expect
    .poll(() => [last('one'), last('two')], FAST_POLL)
    .toEqual([[{ name: 'swp1', size: 1 }], [{ name: 'swp1', size: 1 }]])
  programs.write('ports', 'echo swp1 2')
  await expect.poll(() => last('two'), FAST_POLL).toEqual([{ name: 'swp1', size: 2 }])
  await collector.stop()
  const runs = programs.runs('ports')
  expect(runs).toBeGreaterThan(1)
})

it('runs programs in the C locale', async () => {
  const programs = new Programs()
  const { collector, last } = collect([sampleTable('one', [programs.write('lang', 'echo "$LC_ALL 1"')])])
  collector.start()
  await expect.poll(() => last('one'), FAST_POLL).toEqual([{ name: 'C', size: 1 }])
})

it('logs a failing program once and keeps the rows of its table', async () => {
  const programs = new Programs()
  const argv = [programs.write('ports', 'echo swp1 1')]
  const other = [programs.write('other', 'echo x 1')]
  const { collector, snapshots, log, last } = collect([
    sampleTable('port', argv),
    sampleTable('other', other),
  ])
  collector.start()
  await expect.poll(() => last('port'), FAST_POLL).toBeDefined()
  programs.write('ports', 'echo "the daemon does not answer" >&2; exit 3')
  await expect.poll(() => log.lines, FAST_POLL).toHaveLength(1)
  expect(log.lines[0]).toBe(
    `WARNING: ${argv[0]} exited with status 3: the daemon does not answer; keeping the previous data`,
  )
  const before = snapshots.filter((entry) => entry.table === 'port').length
  const runs = programs.runs('ports')
  await expect.poll(() => programs.runs('ports'), FAST_POLL).toBeGreaterThan(runs + 3)
  expect(snapshots.filter((entry) => entry.table === 'port')).toHaveLength(before)
  expect(log.lines).toHaveLength(1)
  programs.write('ports', 'echo swp1 5')
  await expect.poll(() => last('port'), FAST_POLL).toEqual([{ name: 'swp1', size: 5 }])
})

it('emits nothing for unparsable output and logs the error once', async () => {
  const programs = new Programs()
  const { collector, snapshots, log } = collect([
    sampleTable('port', [programs.write('ports', 'echo gibberish')]),
    { ...sampleTable('bad', [programs.write('bad', 'echo a 1')]), fields: [] },
  ])
  collector.start()
  await expect
    .poll(() => log.lines, FAST_POLL)
    .toContain(
      "WARNING: table port could not be collected; keeping its previous rows: port: 'gibberish' is not a name and a size",
    )
  const runs = programs.runs('ports')
  await expect.poll(() => programs.runs('ports'), FAST_POLL).toBeGreaterThan(runs + 2)
  expect(log.lines).toHaveLength(1)
  expect(snapshots.some((entry) => entry.table === 'port')).toBe(false)
})

it('logs a missing program once, emits no rows, and polls it once it is installed', async () => {
  const programs = new Programs()
  const { collector, log, last } = collect([sampleTable('port', [programs.path('later')])])
  collector.start()
  await expect.poll(() => last('port'), FAST_POLL).toEqual([])
  programs.write('later', 'echo swp1 1')
  await expect.poll(() => last('port'), FAST_POLL).toEqual([{ name: 'swp1', size: 1 }])
  expect(log.lines).toEqual([
    `WARNING: ${programs.path('later')} is not installed; its data is not collected`,
  ])
})

it('keeps the rows of a program that disappears, and marks the table unreadable until it returns', async () => {
  const programs = new Programs()
  const argv = [programs.write('ports', 'echo swp1 1')]
  const { collector, snapshots, last } = collect([sampleTable('port', argv)], 50)
  collector.start()
  await expect.poll(() => collector.unreadable, FAST_POLL).toEqual({})
  rmSync(argv[0]!)
  await expect
    .poll(() => collector.unreadable.port?.why, FAST_POLL)
    .toBe(`${argv[0]} was removed; if intended, run: netq config restart agent`)
  expect(last('port')).toEqual([{ name: 'swp1', size: 1 }])
  const before = snapshots.length
  programs.write('ports', 'echo swp1 1')
  await expect.poll(() => collector.unreadable, FAST_POLL).toEqual({})
  expect(snapshots.length).toBeGreaterThan(before)
})

it("distinguishes a script's subject that was never installed from one that disappeared", async () => {
  const programs = new Programs()
  const source = defineScriptSource(
    'lldpcli',
    `command -v ${programs.path('lldpcli')} >/dev/null || exit 127; echo swp1 1`,
  )
  const { collector, log, last } = collect([{ ...sampleTable('lldp', []), sources: [source] }], 20)
  collector.start()
  await expect.poll(() => last('lldp'), FAST_POLL).toEqual([])
  expect(collector.unreadable).toEqual({})
  expect(log.lines).toEqual(['WARNING: lldpcli is not installed; its data is not collected'])
  programs.write('lldpcli', '')
  await expect.poll(() => last('lldp'), FAST_POLL).toHaveLength(1)
  rmSync(programs.path('lldpcli'))
  await expect
    .poll(() => collector.unreadable.lldp?.why, FAST_POLL)
    .toMatch(/^lldpcli was removed; if intended/)
  expect(last('lldp')).toHaveLength(1)
})

it('parses a multi-source table only when all outputs are known, passing undefined for missing programs', async () => {
  const programs = new Programs()
  const seen: (readonly (string | undefined)[])[] = []
  const argvs = [[programs.write('a', 'echo a')], [programs.path('absent')], [programs.write('c', 'exit 1')]]
  const table: LinuxTableDefinition = {
    ...sampleTable('joined', []),
    sources: argvs.map((argv) => ({ kind: 'exec', argv, triggers: [] })),
    parse: (outputs) => {
      seen.push(outputs)
      return []
    },
  }
  const { collector } = collect([table])
  collector.start()
  await expect.poll(() => programs.runs('c'), FAST_POLL).toBeGreaterThan(3)
  expect(seen).toEqual([])
  programs.write('c', 'echo c')
  await expect.poll(() => seen.at(-1), FAST_POLL).toEqual(['a\n', undefined, 'c\n'])
})

it('kills a hung program and its children without delaying other sources', async () => {
  const programs = new Programs()
  const hanging = programs.write('hang', `sleep 300 & echo $! > ${programs.path('pid')}; wait`)
  const { collector, log, snapshots } = collect(
    [sampleTable('slow', [hanging]), sampleTable('port', [programs.write('ports', 'echo swp1 1')])],
    50,
    5000,
  )
  collector.start()
  await expect.poll(() => snapshots.length, FAST_POLL).toBeGreaterThan(3)
  expect(log.lines).toEqual([])
  const pid = Number(readFileSync(programs.path('pid'), 'utf8'))
  await expect
    .poll(() => log.lines, FAST_POLL)
    .toEqual([`WARNING: ${hanging} timed out after 5 s and was killed; keeping the previous data`])
  await expect.poll(() => isRunning(pid), FAST_POLL).toBe(false)
})

it('kills a program that exceeds the output limit and reports that as the reason', async () => {
  const result = await execCommand(
    { argv: ['sh', '-c', 'cat /dev/zero'] },
    200_000,
    new AbortController().signal,
  )
  expect(result).toEqual({
    kind: 'failed',
    message: expect.stringMatching(/cat \/dev\/zero.* exceeded the output limit of 128 MB and was killed$/),
  })
})

it('stop kills running programs immediately and emits nothing more', async () => {
  const programs = new Programs()
  const hanging = programs.write('hang', `sleep 300 & echo $! > ${programs.path('pid')}; wait`)
  const { collector, snapshots } = collect([sampleTable('slow', [hanging])])
  collector.start()
  await expect.poll(() => readFileIfExists(programs.path('pid')), FAST_POLL).toMatch(/\d\n/)
  const startedAt = performance.now()
  await collector.stop()
  // The program would run for 300 s, and time out after 60 s.
  expect(performance.now() - startedAt).toBeLessThan(20_000)
  await expect
    .poll(() => isRunning(Number(readFileSync(programs.path('pid'), 'utf8'))), FAST_POLL)
    .toBe(false)
  expect(snapshots).toEqual([])
})

it('rejects an unknown trigger before running anything', () => {
  const { collector } = collect([sampleTable('port', ['true'], ['links'])])
  expect(() => collector.start()).toThrow(
    "a table declares the unknown trigger 'links'; valid triggers: link, address,",
  )
})

function isRunning(pid: number): boolean {
  return !['Z', undefined].includes(readFileIfExists(`/proc/${pid}/stat`)?.split(') ')[1]?.[0])
}

it('runs a source with pollEvery in every Nth cycle and reuses its output in between', async () => {
  const programs = new Programs()
  const frequent = [programs.write('often', 'echo swp1 1')]
  const rare = [programs.write('seldom', 'echo module 7')]
  const table: LinuxTableDefinition = {
    ...sampleTable('both', frequent),
    sources: [
      { kind: 'exec', argv: frequent, triggers: [] },
      { kind: 'exec', argv: rare, triggers: [], pollEvery: 4 },
    ],
    parse: (texts) => texts.map((text) => ({ name: text ?? '', size: 0 })),
  }
  const emitted: (readonly Row[])[] = []
  const { group } = createPollGroup(table, { onRows: (_, rows) => emitted.push(rows) })
  for (let cycle = 1; cycle <= 9; cycle++) {
    group.pollPeriodic()
    await expect.poll(() => emitted.length, FAST_POLL).toBe(cycle)
  }
  expect([programs.runs('often'), programs.runs('seldom')]).toEqual([9, 3])
  expect(emitted.at(-2)).toEqual([
    { name: 'swp1 1\n', size: 0 },
    { name: 'module 7\n', size: 0 },
  ])
})

it('polls an event-driven source rarely only while netlink is subscribed', async () => {
  const programs = new Programs()
  const table: LinuxTableDefinition = {
    ...sampleTable('both', []),
    sources: [
      { kind: 'exec', argv: [programs.write('polled', 'echo polled')], triggers: [] },
      {
        kind: 'exec',
        argv: [programs.write('announced', 'echo announced')],
        triggers: ['link'],
        isEventDriven: true,
      },
      { kind: 'exec', argv: ['/nowhere/not-installed'], triggers: [] },
    ],
    parse: () => [],
  }
  let emitted = 0
  const netlink = { isListening: true, drain: () => {} }
  const { group } = createPollGroup(table, { onRows: () => emitted++ }, { netlink })
  const read = async (times: number) => {
    for (let cycle = 1; cycle <= times; cycle++) {
      const before = emitted
      group.pollPeriodic()
      await expect.poll(() => emitted, FAST_POLL).toBe(before + 1)
    }
    return [programs.runs('polled'), programs.runs('announced')]
  }
  expect(await read(21)).toEqual([21, 2])
  netlink.isListening = false
  expect(await read(3)).toEqual([24, 5])
})

it('names a failing script instead of quoting its code', async () => {
  const { collector, log } = collect([
    {
      ...sampleTable('one', []),
      sources: [defineScriptSource('services', 'echo "no such bus" >&2\nexit 3')],
    },
  ])
  collector.start()
  await expect
    .poll(() => log.lines, FAST_POLL)
    .toEqual(['WARNING: the script "services" exited with status 3: no such bus; keeping the previous data'])
})

it('treats errors that differ only by a timestamp as identical', async () => {
  const programs = new Programs()
  const argv = [programs.write('lldpcli', 'echo "$(date +%FT%T.%N) [WARN/control] no lldpd" >&2; exit 1')]
  const { collector, log } = collect([sampleTable('lldp', argv)], 20)
  collector.start()
  await expect.poll(() => programs.runs('lldpcli'), FAST_POLL).toBeGreaterThan(3)
  expect(log.lines).toEqual([
    `WARNING: ${argv[0]} exited with status 1: [WARN/control] no lldpd; keeping the previous data`,
  ])
  expect(collector.unreadable.lldp?.why).toBe(`${argv[0]} exited with status 1: [WARN/control] no lldpd`)
})

it('polls sources with the same trigger together, even if one is slow', async () => {
  const programs = new Programs()
  const slow = programs.write('slow', 'sleep 0.15; echo a 1')
  const fast = programs.write('fast', 'echo b 1')
  const table: LinuxTableDefinition = {
    ...sampleTable('both', [slow]),
    sources: [slow, fast].map((path) => ({ kind: 'exec', argv: [path], triggers: ['route'] })),
    parse: (outputs) => outputs.map((text) => ({ name: String(text).trim(), size: 1 })),
  }
  let emitted = 0
  const { group } = createPollGroup(table, { onRows: () => emitted++ })
  await expect
    .poll(() => {
      group.trigger(new Set(['route']))
      return programs.runs('slow')
    }, FAST_POLL)
    .toBeGreaterThan(3)
  // Pending polls have finished once the table was emitted as often as each source ran.
  await expect
    .poll(() => [programs.runs('slow') - emitted, programs.runs('fast') - emitted], FAST_POLL)
    .toEqual([0, 0])
})

it('does not replay queued events after a newer dump', async () => {
  const programs = new Programs()
  const routeAdded = (dst: string) => ({ kind: 'ipv4-route', op: 'added', item: { dst } }) as const
  const table: LinuxTableDefinition = {
    ...sampleTable('route', []),
    sources: [
      {
        argv: [programs.write('routes', `echo '[{"dst":"a"}]'`)],
        triggers: [],
        kind: 'netlink',
        objectKind: 'ipv4-route',
        requiredFields: ['dst'],
      },
      { kind: 'exec', argv: [programs.write('links', 'echo')], triggers: ['link'] },
    ],
    incremental: {
      groupKey: ({ dst }) => String(dst),
      applyEvent: (_, { item }) => [item],
      createRowBuilder: () => (name) => [{ name, size: 1 }],
    },
  }
  const emitted: string[] = []
  const record = (rows: readonly Row[]) => void emitted.push(...rows.map(({ name }) => String(name)))
  const { group } = createPollGroup(table, {
    beginSnapshot: () => ({ add: record, end: () => void emitted.push('end') }),
    update: (_, __, after) => record(after),
  })
  group.pollAll()
  await expect.poll(() => emitted, FAST_POLL).toEqual(['a', 'end'])
  group.trigger(new Set(['link']))
  // The event that removed this route again was lost.
  group.enqueueEvents([routeAdded('gone')])
  group.pollAll()
  await expect.poll(() => emitted, FAST_POLL).toEqual(['a', 'end', 'a', 'end'])
  await expect
    .poll(() => {
      group.enqueueEvents([routeAdded('b')])
      return emitted
    }, FAST_POLL)
    .toContain('b')
  expect(emitted).not.toContain('gone')
})

it("polls immediately on an event from a daemon's socket, also after the daemon restarts", async () => {
  const directory = createTempDir()
  const socket = join(directory, 'socket')
  const pidFile = join(directory, 'pid')
  writeFileSync(pidFile, '1')
  let body = 'one 1'
  const open: ServerResponse[] = []
  const start = () => {
    // A fake Docker daemon.
    const server = createServer((request, response) => {
      if (request.url === '/events') open.push(response.writeHead(200))
      else return void response.end(body)
      response.flushHeaders()
    }).listen(socket)
    const stop = async () => {
      server.closeAllConnections()
      if (server.listening) await new Promise((resolve) => server.close(resolve))
    }
    onTestFinished(stop)
    return stop
  }
  const table = sampleTable('all', [])
  const endpoint = { name: 'docker', path: '/all', socket, pidFile }
  const source: UnixHttpSource = { kind: 'socket', ...endpoint, eventsPath: '/events', triggers: [] }
  // Periodic polls are disabled, so every poll is caused by an event.
  const { collector, last } = collect([{ ...table, sources: [{ ...source, pollEvery: 1e9 }] }], 20)
  const stop = start()
  collector.start()
  await expect.poll(() => [last('all'), open.length], FAST_POLL).toEqual([[{ name: 'one', size: 1 }], 1])
  body = 'two 2'
  open[0]!.write('{"Type":"container"}\n')
  await expect.poll(() => last('all'), FAST_POLL).toEqual([{ name: 'two', size: 2 }])
  await stop()
  body = 'three 3'
  start()
  await expect.poll(() => last('all'), FAST_POLL).toEqual([{ name: 'three', size: 3 }])
})

it('polls immediately on output from a watch program, restarts it, and stops it with the collector', async () => {
  const programs = new Programs()
  const eventsFile = programs.path('said')
  const socket = programs.path('socket')
  const pidFile = programs.path('pid')
  writeFileSync(eventsFile, '')
  writeFileSync(socket, '')
  const table = sampleTable('all', [programs.write('all', 'echo one 1')])
  const watch = {
    argv: [programs.write('watch', `echo $$ >${pidFile}; exec tail -n +1 -f ${eventsFile}`)],
    socket,
  }
  const source = { ...table.sources[0]!, watch, pollEvery: 1e9 }
  const { collector, last } = collect([{ ...table, sources: [source] }], 20)
  collector.start()
  const pid = () => Number(readFileIfExists(pidFile))
  await expect.poll(() => [last('all'), pid() > 0], FAST_POLL).toEqual([[{ name: 'one', size: 1 }], true])
  programs.write('all', 'echo two 2')
  appendFileSync(eventsFile, 'lldp-added\n')
  await expect.poll(() => last('all'), FAST_POLL).toEqual([{ name: 'two', size: 2 }])
  const first = pid()
  process.kill(first)
  programs.write('all', 'echo three 3')
  await expect
    .poll(() => [last('all'), pid() !== first], FAST_POLL)
    .toEqual([[{ name: 'three', size: 3 }], true])
  await collector.stop()
  expect(() => process.kill(pid(), 0)).toThrow('ESRCH')
})

it('logs a parser bug with its stack, but reports only its message in the heartbeat', async () => {
  const parse = () => {
    throw new TypeError('simulated bug')
  }
  const { collector, log } = collect([{ ...sampleTable('port', ['true']), parse }])
  collector.start()
  await expect.poll(() => collector.unreadable.port?.why, FAST_POLL).toBe('simulated bug')
  expect(log.lines).toEqual([expect.stringMatching(/: simulated bug \[at .*collector\.test\.ts/)])
})
