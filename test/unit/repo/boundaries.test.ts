import { describe, expect, it } from 'vitest'
import { IMPORTS, SOURCE_FILES } from '../../support/imports.ts'
import { readRepoFile } from '../../support/markdown.ts'

const listCrossing = (importer: RegExp, imported: RegExp, imports = IMPORTS) =>
  imports.filter(({ from, to }) => importer.test(from) && imported.test(to)).map(({ where }) => where)

describe('code without I/O', () => {
  it('does not import the operating system or the local files', () => {
    const pure = /^src\/(base\/text|tables|protocol|network|checks)\//
    expect(listCrossing(pure, /^src\/base\/(platform|config)\//)).toEqual([])
    expect(listCrossing(/^src\/settings\//, /^src\/base\/platform\//)).toEqual([])
  })

  it('is all that the browser loads', () => {
    const loaded = IMPORTS.filter(({ to, typeOnly }) => !(typeOnly && to.startsWith('src/tables/')))
    const others = /^(lab|src\/(?!protocol\/|settings\/|base\/(text\/|[\w-]+\.ts$)))/
    expect(listCrossing(/^web\//, others, loaded)).toEqual([])
  })
})

describe('single responsibility', () => {
  it('only the agent loads the table parsers', () => {
    const agent = /^src\/(collect\/linux\/|agent\/|watch\/|app\/netq-agent\.ts$)/
    const others = IMPORTS.filter(({ from, to }) => to.startsWith('src/collect/linux/') && !agent.test(from))
    expect(others.filter(({ from }) => !from.startsWith('lab/')).map(({ where }) => where)).toEqual([])
  })

  const listMatching = (directories: RegExp, code: RegExp) =>
    SOURCE_FILES.filter((file) => directories.test(file) && code.test(readRepoFile(file)))

  it('only the evaluator calls the solver', () => {
    const others = /^src\/(?!network\/(graph|evaluate)\/)/
    expect(listMatching(others, /flow-solver\.ts|\.(get|find)\w*Solver\(/)).toEqual([])
  })

  it('only the evaluator and the trace follow a packet path by path', () => {
    expect(listMatching(/^src\/(?!network\/(forwarding|graph)\/)/, /new L3Forwarder/).sort()).toEqual([
      'src/network/evaluate/trace-search.ts',
      'src/network/evaluate/trace-steps.ts',
    ])
  })

  it('the model and the checks keep results by identity in one way', () => {
    expect(listMatching(/^src\/(network|checks)\//, /WeakMap/)).toEqual([
      'src/network/memo/identity-cache.ts',
    ])
  })

  it('the model stamps its changes only in the memo', () => {
    expect(listMatching(/^src\/network\//, /\bchangedAt\b/)).toEqual(['src/network/memo/memo.ts'])
  })

  it('the cts-auth API polls its peers in one module', () => {
    const commands = SOURCE_FILES.filter((file) => /^src\/admin\/(?!settings|uploads)/.test(file))
    const asking = commands.filter((file) => /\.pollPeers\(|setTimeout\(/.test(readRepoFile(file)))
    expect(asking).toEqual(['src/admin/core/cluster-poll.ts'])
  })

  it('the message catalogs do not import the wire protocols', () => {
    expect(listCrossing(/^src\/protocol\/messages\//, /^src\/protocol\/(?!messages|values)/)).toEqual([])
  })

  it('the product reaches InfluxDB only through src/stats/backend.ts', () => {
    const outside = IMPORTS.filter(
      ({ from, to }) =>
        to.startsWith('src/stats/influx/') && /^src\/(?!stats\/(influx\/|backend\.ts$))/.test(from),
    )
    expect(outside.map(({ where }) => where)).toEqual([])
  })

  it('src/app/main only starts what src/app defines', () => {
    const long = SOURCE_FILES.filter(
      (file) => file.startsWith('src/app/main/') && readRepoFile(file).split('\n').length > 20,
    )
    expect(long).toEqual([])
  })
})
