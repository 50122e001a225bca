import { appendFileSync, chmodSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, type ServerResponse } from 'node:http'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { CollectionHealth } from '../../../../src/agent/collect/collection-health.ts'
import { Collector } from '../../../../src/agent/collect/collector.ts'
import { PollGroup } from '../../../../src/agent/collect/poll-group.ts'
import { ThrottledLog } from '../../../../src/agent/collect/throttled-log.ts'
import { execCommand } from '../../../../src/agent/sources/exec.ts'
import { readFileIfExists } from '../../../../src/platform/files.ts'
import { socketSource } from '../../../../src/tables/core/script.ts'
import type { Row, Table } from '../../../../src/tables/core/table.ts'
import { freshFolder, noParts, recordingLog, sampleTable } from '../../../support/agent/helpers.ts'

const quickly = { interval: 10 }

/** A folder of made-up programs; each notes its runs in a file. */
class Programs {
  readonly folder = freshFolder()

  write(name: string, body: string): string {
    const path = this.path(name)
    // Renamed into place: a program that is running is not written to, and a shell that opens it finds a
    // whole one.
    writeFileSync(`${path}.new`, `#!/bin/sh\necho run >> ${path}.runs\n${body}\n`)
    chmodSync(`${path}.new`, 0o755)
    renameSync(`${path}.new`, path)
    return path
  }

  path(name: string): string {
    return join(this.folder, name)
  }

  runs(name: string): number {
    return (readFileIfExists(`${this.path(name)}.runs`) ?? '').split('\n').length - 1
  }
}

function collect(tables: readonly Table[], periodMs = 100, timeoutMs = 60_000) {
  const readings: { table: string; rows: Row[] }[] = []
  const log = recordingLog()
  const onRows = (table: Table, rows: Row[]) => void readings.push({ table: table.name, rows })
  const collector = new Collector({ tables, onRows, sink: noParts, log, periodMs, timeoutMs })
  onTestFinished(() => collector.stop())
  const last = (table: string) => readings.findLast((one) => one.table === table)?.rows
  return { collector, readings, log, last }
}

it('reads every program, and again each period; a program that two tables name runs once', async () => {
  const programs = new Programs()
  const argv = [programs.write('ports', 'echo swp1 1')]
  const { collector, last } = collect([sampleTable('one', argv), sampleTable('two', argv)])
  collector.start()
  await expect
    .poll(() => [last('one'), last('two')], quickly)
    .toEqual([[{ name: 'swp1', size: 1 }], [{ name: 'swp1', size: 1 }]])
  programs.write('ports', 'echo swp1 2')
  await expect.poll(() => last('two'), quickly).toEqual([{ name: 'swp1', size: 2 }])
  await collector.stop()
  const runs = programs.runs('ports')
  expect(runs).toBeGreaterThan(1)
})

it('programs speak the language that the parsers know', async () => {
  const programs = new Programs()
  const { collector, last } = collect([sampleTable('one', [programs.write('lang', 'echo "$LC_ALL 1"')])])
  collector.start()
  await expect.poll(() => last('one'), quickly).toEqual([{ name: 'C', size: 1 }])
})

it('a program that fails is reported once and its table keeps its rows: failing is not having none', async () => {
  const programs = new Programs()
  const argv = [programs.write('ports', 'echo swp1 1')]
  const other = [programs.write('other', 'echo x 1')]
  const { collector, readings, log, last } = collect([sampleTable('port', argv), sampleTable('other', other)])
  collector.start()
  await expect.poll(() => last('port'), quickly).toBeDefined()
  programs.write('ports', 'echo "the daemon does not answer" >&2; exit 3')
  await expect.poll(() => log.lines, quickly).toHaveLength(1)
  expect(log.lines[0]).toBe(
    `WARNING: ${argv[0]} exited with 3: the daemon does not answer; what it told before is kept`,
  )
  const before = readings.filter((one) => one.table === 'port').length
  const runs = programs.runs('ports')
  await expect.poll(() => programs.runs('ports'), quickly).toBeGreaterThan(runs + 3)
  expect(readings.filter((one) => one.table === 'port')).toHaveLength(before)
  expect(log.lines).toHaveLength(1)
  programs.write('ports', 'echo swp1 5')
  await expect.poll(() => last('port'), quickly).toEqual([{ name: 'swp1', size: 5 }])
})

it('an output that is not understood leaves the rows, and so does a callback that throws', async () => {
  const programs = new Programs()
  const { collector, readings, log } = collect([
    sampleTable('port', [programs.write('ports', 'echo gibberish')]),
    { ...sampleTable('bad', [programs.write('bad', 'echo a 1')]), fields: [] },
  ])
  collector.start()
  await expect
    .poll(() => log.lines, quickly)
    .toContain("WARNING: table port keeps its last rows: port: 'gibberish' is not a name and a size")
  const runs = programs.runs('ports')
  await expect.poll(() => programs.runs('ports'), quickly).toBeGreaterThan(runs + 2)
  expect(log.lines).toHaveLength(1)
  expect(readings.some((one) => one.table === 'port')).toBe(false)
})

it('a program that is not installed is said once and has no rows; when it comes, it is read', async () => {
  const programs = new Programs()
  const { collector, log, last } = collect([sampleTable('port', [programs.path('later')])])
  collector.start()
  await expect.poll(() => last('port'), quickly).toEqual([])
  programs.write('later', 'echo swp1 1')
  await expect.poll(() => last('port'), quickly).toEqual([{ name: 'swp1', size: 1 }])
  expect(log.lines).toEqual([
    `WARNING: ${programs.path('later')} is not installed: what it would tell is left out`,
  ])
})

it('a program that disappears leaves its rows, and its table is unreadable until it is back', async () => {
  const programs = new Programs()
  const argv = [programs.write('ports', 'echo swp1 1')]
  const { collector, readings, last } = collect([sampleTable('port', argv)], 50)
  collector.start()
  await expect.poll(() => collector.unreadable, quickly).toEqual({})
  rmSync(argv[0]!)
  await expect
    .poll(() => collector.unreadable.port?.why, quickly)
    .toBe(`${argv[0]} was there and is missing now (if that is meant: netq config restart agent)`)
  expect(last('port')).toEqual([{ name: 'swp1', size: 1 }])
  const before = readings.length
  programs.write('ports', 'echo swp1 1')
  await expect.poll(() => collector.unreadable, quickly).toEqual({})
  expect(readings.length).toBeGreaterThan(before)
})

it('what a script is about may be not installed, and missing after it was there', async () => {
  const programs = new Programs()
  const argv = [
    'sh',
    '-c',
    `command -v ${programs.path('lldpcli')} >/dev/null || exit 127; echo swp1 1`,
    'lldpcli',
  ]
  const { collector, log, last } = collect([sampleTable('lldp', argv)], 20)
  collector.start()
  await expect.poll(() => last('lldp'), quickly).toEqual([])
  expect(collector.unreadable).toEqual({})
  expect(log.lines).toEqual(['WARNING: lldpcli is not installed: what it would tell is left out'])
  programs.write('lldpcli', '')
  await expect.poll(() => last('lldp'), quickly).toHaveLength(1)
  rmSync(programs.path('lldpcli'))
  await expect
    .poll(() => collector.unreadable.lldp?.why, quickly)
    .toMatch(/^lldpcli was there and is missing now/)
  expect(last('lldp')).toHaveLength(1)
})

it('a table of several programs is parsed when all are known, with what is not installed as undefined', async () => {
  const programs = new Programs()
  const seen: (readonly (string | undefined)[])[] = []
  const argvs = [[programs.write('a', 'echo a')], [programs.path('absent')], [programs.write('c', 'exit 1')]]
  const table: Table = {
    ...sampleTable('joined', []),
    sources: argvs.map((argv) => ({ argv, triggers: [] })),
    parse: (outputs) => {
      seen.push(outputs)
      return []
    },
  }
  const { collector } = collect([table])
  collector.start()
  await expect.poll(() => programs.runs('c'), quickly).toBeGreaterThan(3)
  expect(seen).toEqual([])
  programs.write('c', 'echo c')
  await expect.poll(() => seen.at(-1), quickly).toEqual(['a\n', undefined, 'c\n'])
})

it('a program that hangs is killed with all it started, and holds up no other', async () => {
  const programs = new Programs()
  const hanging = programs.write('hang', `sleep 300 & echo $! > ${programs.path('pid')}; wait`)
  const { collector, log, readings } = collect(
    [sampleTable('slow', [hanging]), sampleTable('port', [programs.write('ports', 'echo swp1 1')])],
    50,
    5000,
  )
  collector.start()
  await expect.poll(() => readings.length, quickly).toBeGreaterThan(3)
  expect(log.lines).toEqual([])
  const pid = Number(readFileSync(programs.path('pid'), 'utf8'))
  await expect
    .poll(() => log.lines, quickly)
    .toEqual([`WARNING: ${hanging} did not end within 5 s and was killed; what it told before is kept`])
  await expect.poll(() => isRunning(pid), quickly).toBe(false)
})

it('31: what prints more than any table is killed before it takes the memory, and that is why nothing is read', async () => {
  const outcome = await execCommand(['sh', '-c', 'cat /dev/zero'], 200_000, new AbortController().signal)
  expect(outcome).toEqual({
    kind: 'failed',
    sentence: expect.stringMatching(/cat \/dev\/zero.* printed more than 128 MB and was killed$/),
  })
})

it('stop ends running programs at once and gives nothing any more', async () => {
  const programs = new Programs()
  const hanging = programs.write('hang', `sleep 300 & echo $! > ${programs.path('pid')}; wait`)
  const { collector, readings } = collect([sampleTable('slow', [hanging])])
  collector.start()
  await expect.poll(() => readFileIfExists(programs.path('pid')), quickly).toMatch(/\d\n/)
  const began = performance.now()
  await collector.stop()
  // By itself it would take 300 s, and be given up after 60 s.
  expect(performance.now() - began).toBeLessThan(20_000)
  await expect.poll(() => isRunning(Number(readFileSync(programs.path('pid'), 'utf8'))), quickly).toBe(false)
  expect(readings).toEqual([])
})

it('a trigger that does not exist is refused before anything runs', () => {
  const { collector } = collect([sampleTable('port', ['true'], ['links'])])
  expect(() => collector.start()).toThrow(
    "a table names the trigger 'links', which is not one of link, address,",
  )
})

function isRunning(pid: number): boolean {
  return !['Z', undefined].includes(readFileIfExists(`/proc/${pid}/stat`)?.split(') ')[1]?.[0])
}

it('a program whose news can wait is run at one in so many periodic readings, and its table keeps what it told', async () => {
  const programs = new Programs()
  const often = [programs.write('often', 'echo swp1 1')]
  const seldom = [programs.write('seldom', 'echo module 7')]
  const table: Table = {
    ...sampleTable('both', often),
    sources: [
      { argv: often, triggers: [] },
      { argv: seldom, triggers: [], pollEvery: 4 },
    ],
    parse: (texts) => texts.map((text) => ({ name: text ?? '', size: 0 })),
  }
  const told: Row[][] = []
  const group = groupOf(table, (rows) => told.push(rows))
  for (let reading = 1; reading <= 9; reading++) {
    group.pollPeriodic()
    await expect.poll(() => told.length, quickly).toBe(reading)
  }
  expect([programs.runs('often'), programs.runs('seldom')]).toEqual([9, 3])
  expect(told.at(-2)).toEqual([
    { name: 'swp1 1\n', size: 0 },
    { name: 'module 7\n', size: 0 },
  ])
})

it('what the kernel tells of is read more rarely while it is heard, and as often as the rest while it is not', async () => {
  const programs = new Programs()
  const table: Table = {
    ...sampleTable('both', []),
    sources: [
      { argv: [programs.write('polled', 'echo polled')], triggers: [] },
      { argv: [programs.write('announced', 'echo announced')], triggers: ['link'], isEventDriven: true },
      { argv: ['/nowhere/not-installed'], triggers: [] },
    ],
    parse: () => [],
  }
  let told = 0
  const kernel = { isListening: true, drain: () => {} }
  const group = groupOf(table, () => told++, noParts, kernel)
  const read = async (times: number) => {
    for (let reading = 1; reading <= times; reading++) {
      const before = told
      group.pollPeriodic()
      await expect.poll(() => told, quickly).toBe(before + 1)
    }
    return [programs.runs('polled'), programs.runs('announced')]
  }
  expect(await read(21)).toEqual([21, 2])
  kernel.listening = false
  expect(await read(3)).toEqual([24, 5])
})

it('a script that fails is called by its name, and not quoted', async () => {
  const { collector, log } = collect([
    sampleTable('one', ['sh', '-c', 'echo "no such bus" >&2\nexit 3', 'services']),
  ])
  collector.start()
  await expect
    .poll(() => log.lines, quickly)
    .toEqual(['WARNING: the script "services" exited with 3: no such bus; what it told before is kept'])
})

it('a complaint that tells the time is the same complaint at each reading', async () => {
  const programs = new Programs()
  const argv = [programs.write('lldpcli', 'echo "$(date +%FT%T.%N) [WARN/control] no lldpd" >&2; exit 1')]
  const { collector, log } = collect([sampleTable('lldp', argv)], 20)
  collector.start()
  await expect.poll(() => programs.runs('lldpcli'), quickly).toBeGreaterThan(3)
  expect(log.lines).toEqual([
    `WARNING: ${argv[0]} exited with 1: [WARN/control] no lldpd; what it told before is kept`,
  ])
  expect(collector.unreadable.lldp?.why).toBe(`${argv[0]} exited with 1: [WARN/control] no lldpd`)
})

it('programs of the same trigger are read together, however long one of them takes', async () => {
  const programs = new Programs()
  const [slow, fast] = [programs.write('slow', 'sleep 0.15; echo a 1'), programs.write('fast', 'echo b 1')]
  const table: Table = {
    ...sampleTable('both', [slow]),
    sources: [slow, fast].map((path) => ({ argv: [path], triggers: ['route'] })),
    parse: (outputs) => outputs.map((text) => ({ name: String(text).trim(), size: 1 })),
  }
  let told = 0
  const group = groupOf(table, () => told++)
  await expect
    .poll(() => {
      group.trigger(new Set(['route']))
      return programs.runs('slow')
    }, quickly)
    .toBeGreaterThan(3)
  // What was due still is over once the table has been told of as often as each of them ran.
  await expect
    .poll(() => [programs.runs('slow') - told, programs.runs('fast') - told], quickly)
    .toEqual([0, 0])
})

it('what waited while news were lost is not said after the list that is newer', async () => {
  const programs = new Programs()
  const about = (dst: string) => ({ kind: 'ipv4-route', op: 'added', item: { dst } }) as const
  const table: Table = {
    ...sampleTable('route', []),
    sources: [
      {
        argv: [programs.write('routes', `echo '[{"dst":"a"}]'`)],
        triggers: [],
        lists: { kind: 'ipv4-route', needed: ['dst'] },
      },
      { argv: [programs.write('links', 'echo')], triggers: ['link'] },
    ],
    incremental: {
      groupKey: ({ dst }) => String(dst),
      applyEvent: (_, { item }) => [item],
      createRowBuilder: () => (name) => [{ name, size: 1 }],
    },
  }
  const told: string[] = []
  const note = (rows: readonly Row[]) => void told.push(...rows.map(({ name }) => String(name)))
  const group = groupOf(table, () => {}, {
    beginSnapshot: () => ({ add: note, end: () => void told.push('end') }),
    update: (_, __, after) => note(after),
  })
  group.pollAll()
  await expect.poll(() => told, quickly).toEqual(['a', 'end'])
  group.trigger(new Set(['link']))
  // It has gone again, and that is what was lost.
  group.enqueueEvents([about('gone')])
  group.pollAll()
  await expect.poll(() => told, quickly).toEqual(['a', 'end', 'a', 'end'])
  await expect
    .poll(() => {
      group.enqueueEvents([about('b')])
      return told
    }, quickly)
    .toContain('b')
  expect(told).not.toContain('gone')
})

function groupOf(
  table: Table,
  emit: (rows: Row[]) => void,
  parts = noParts,
  kernel = { isListening: false, drain: () => {} },
): PollGroup {
  const group = new PollGroup([table], {
    ordering: { waitForDependency: async () => {} },
    timeoutMs: 60_000,
    log: new ThrottledLog(recordingLog()),
    health: new CollectionHealth([table], () => {}),
    emit: (_, rows) => emit(rows),
    sink: parts,
    maxRows: 1000,
    netlink: kernel,
  })
  onTestFinished(() => group.stop())
  return group
}

it('what a daemon says by itself is read at once, also after it was started again', async () => {
  const folder = freshFolder()
  const [socket, pidFile] = [join(folder, 'socket'), join(folder, 'pid')]
  writeFileSync(pidFile, '1')
  let answer = 'one 1'
  const open: ServerResponse[] = []
  const start = () => {
    // A server of this test in the place of Docker's.
    const server = createServer((call, reply) => {
      if (call.url === '/events') open.push(reply.writeHead(200))
      else return void reply.end(answer)
      reply.flushHeaders()
    }).listen(socket)
    const stop = async () => {
      server.closeAllConnections()
      if (server.listening) await new Promise((resolve) => server.close(resolve))
    }
    onTestFinished(stop)
    return stop
  }
  const { argv } = socketSource({ name: 'docker', path: '/all', socket, pidFile })
  const table = sampleTable('all', argv)
  const source = { ...table.sources[0]!, newsPath: '/events' }
  // Of the periodic readings it takes none: what is read is so for what was said.
  const { collector, last } = collect([{ ...table, sources: [{ ...source, pollEvery: 1e9 }] }], 20)
  const stop = start()
  collector.start()
  await expect.poll(() => [last('all'), open.length], quickly).toEqual([[{ name: 'one', size: 1 }], 1])
  answer = 'two 2'
  open[0]!.write('{"Type":"container"}\n')
  await expect.poll(() => last('all'), quickly).toEqual([{ name: 'two', size: 2 }])
  await stop()
  answer = 'three 3'
  start()
  await expect.poll(() => last('all'), quickly).toEqual([{ name: 'three', size: 3 }])
})

it('what a program says that stays is read at once, also after it was started again; it ends with the rest', async () => {
  const programs = new Programs()
  const [said, socket, pidFile] = ['said', 'socket', 'pid'].map((name) => programs.path(name)) as [
    string,
    string,
    string,
  ]
  writeFileSync(said, '')
  writeFileSync(socket, '')
  const table = sampleTable('all', [programs.write('all', 'echo one 1')])
  const watch = { argv: [programs.write('watch', `echo $$ >${pidFile}; exec tail -n +1 -f ${said}`)], socket }
  const source = { ...table.sources[0]!, watch, pollEvery: 1e9 }
  const { collector, last } = collect([{ ...table, sources: [source] }], 20)
  collector.start()
  const pid = () => Number(readFileIfExists(pidFile))
  await expect.poll(() => [last('all'), pid() > 0], quickly).toEqual([[{ name: 'one', size: 1 }], true])
  programs.write('all', 'echo two 2')
  appendFileSync(said, 'lldp-added\n')
  await expect.poll(() => last('all'), quickly).toEqual([{ name: 'two', size: 2 }])
  const first = pid()
  process.kill(first)
  programs.write('all', 'echo three 3')
  await expect
    .poll(() => [last('all'), pid() !== first], quickly)
    .toEqual([[{ name: 'three', size: 3 }], true])
  await collector.stop()
  expect(() => process.kill(pid(), 0)).toThrow('ESRCH')
})
