import { afterEach, describe, expect, it, vi } from 'vitest'
import type { PollScope } from '../../../../src/collect/driver.ts'
import type { ShowCommand, Vendor } from '../../../../src/collect/vendors/vendor.ts'
import type { CommandAnswer } from '../../../../src/poller/commands/runner.ts'
import { CommandSession } from '../../../../src/poller/commands/session.ts'
import { configTable } from '../../../../src/tables/host/config.ts'
import { linkTable } from '../../../../src/tables/link/link.ts'

const fakeVendor: Vendor = {
  transport: 'ssh',
  commands: {
    links: { scope: 'state', forms: [{ text: 'show links', format: 'json' }] },
    config: {
      scope: 'tables',
      forms: [
        { text: 'show new', format: 'text' },
        { text: 'show old', format: 'text' },
      ],
    },
  },
  tables: [
    {
      table: linkTable,
      needs: ['links'],
      uses: ['config'],
      parse: ({ links, config }) => ({
        rows: [{ links: (links as string[]).join(), config: String(config) }],
      }),
    },
    { table: configTable, needs: ['config'], parse: ({ config }) => ({ rows: [{ line: String(config) }] }) },
  ],
  parseSystem: ({ links }) => ({ description: links === undefined ? undefined : 'current' }),
  classifyError: (text) =>
    text === '% Invalid' ? 'unsupported' : text.startsWith('%') ? 'failed' : undefined,
  maskSecrets: (text) => text.replace('hunter2', '***'),
}

function openFakeDevice(outputs: Record<string, string>) {
  const sent: string[] = []
  const run = async (commands: readonly ShowCommand[]) =>
    commands.map(({ text }): CommandAnswer => {
      sent.push(text)
      return { state: 'answered', output: outputs[text] ?? '% Invalid' }
    })
  const session = new CommandSession(fakeVendor, { run, close: () => {} })
  const poll = (scope: PollScope) => session.poll(scope, new AbortController().signal)
  const read = async (scope: PollScope) => [...(await poll(scope)).tables.values()][0]
  return { outputs, sent, poll, read }
}

afterEach(() => vi.useRealTimers())

describe('CommandSession', () => {
  it("decodes and masks, and gives the first rows the other scope's inputs", async () => {
    const { read, sent } = openFakeDevice({ 'show links': '["a"]', 'show new': 'key hunter2' })
    const reading = { state: 'read', rows: [{ links: 'a', config: 'key ***' }] }
    expect([await read('state'), await read('state')]).toEqual([reading, reading])
    expect(sent).toEqual(['show links', 'show new', 'show links'])
  })

  it('keeps the form that the device accepts', async () => {
    const { read, sent } = openFakeDevice({ 'show old': 'x' })
    await read('tables')
    expect(await read('tables')).toEqual({ state: 'read', rows: [{ line: 'x' }] })
    expect(sent).toEqual(['show new', 'show old', 'show old'])
  })

  it('finds that form while both scopes request it', async () => {
    const { read } = openFakeDevice({ 'show links': '[]', 'show old': 'x' })
    expect(await Promise.all([read('state'), read('tables')])).toMatchObject([
      { rows: [{ config: 'x' }] },
      { rows: [{ line: 'x' }] },
    ])
  })

  it.each([
    ['% Busy: hunter2', 'show links: % Busy: ***'],
    ['{"hunter2', 'show links: the answer is not valid JSON'],
    ['7', expect.stringContaining('its output has an unknown form')],
  ])('makes a table unreadable after %s', async (output, reason) => {
    expect(await openFakeDevice({ 'show links': output }).read('state')).toEqual({
      state: 'unreadable',
      reason,
    })
  })

  it('uses the last output of a failed command only for the other scope', async () => {
    const { read, outputs } = openFakeDevice({ 'show links': '[]', 'show new': 'x' })
    await read('state')
    outputs['show new'] = '% Busy'
    expect(await read('tables')).toMatchObject({ state: 'unreadable' })
    expect(await read('state')).toMatchObject({ rows: [{ config: 'x' }] })
  })

  it('takes no sample from an old output', async () => {
    const { poll, outputs } = openFakeDevice({ 'show links': '[]' })
    expect((await poll('state')).description).toBe('current')
    outputs['show links'] = '% Busy'
    expect((await poll('state')).description).toBeUndefined()
  })

  it('contacts a device that lacks every command', async () => {
    const { read, sent } = openFakeDevice({})
    await read('state')
    sent.length = 0
    expect(await read('state')).toEqual({ state: 'not-provided' })
    expect(sent).toEqual(['show links'])
  })

  it.each([
    ['never worked', false, 15],
    ['used to work', true, 1],
  ])('retries a command that %s', async (_, hasWorked, minutes) => {
    vi.useFakeTimers({ toFake: ['performance'] })
    let isSupported = hasWorked
    const commands = {
      ...fakeVendor.commands,
      other: { scope: 'state', forms: [{ text: 'show other', format: 'text' }] },
    } as const
    const run = async (list: readonly ShowCommand[]) =>
      list.map(
        ({ text }): CommandAnswer =>
          text === 'show links' && !isSupported
            ? { state: 'unsupported' }
            : { state: 'answered', output: '[]' },
      )
    const session = new CommandSession({ ...fakeVendor, commands }, { run, close: () => {} })
    const readAfter = async (ms: number) => {
      vi.advanceTimersByTime(ms)
      return (await session.poll('state', new AbortController().signal)).tables.get(linkTable)?.state
    }
    await readAfter(0)
    isSupported = false
    await readAfter(0)
    isSupported = true
    expect([await readAfter(minutes * 60_000 - 1), await readAfter(2)]).toEqual(['not-provided', 'read'])
  })
})
