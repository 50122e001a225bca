import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { NftProcess } from '../../../../src/cluster/ratelimit/nft-process.ts'

const FAKE_NFT = `#!/bin/sh
while read -r verb rest; do
  case $verb in
    list) echo "$rest" ;;
    quit) exit ;;
    bad) printf 'Error: syntax error\\nbad\\n' >&2; read -r _ ;;
  esac
done
`

function startFakeNft(): NftProcess {
  const directory = mkdtempSync(join(tmpdir(), 'nft-'))
  const program = join(directory, 'nft')
  writeFileSync(program, FAKE_NFT, { mode: 0o755 })
  const nft = new NftProcess(program)
  onTestFinished(() => {
    nft.end()
    rmSync(directory, { recursive: true })
  })
  return nft
}

test('returns the response to each request, between commands that have none', async () => {
  const nft = startFakeNft()
  for (const name of ['a', 'b']) {
    nft.send('add element')
    expect(await nft.request(`list ${name}`)).toBe(name)
  }
  expect(nft.running).toBe(true)
})

test('output on standard error fails this request and all later ones', async () => {
  const nft = startFakeNft()
  const problem = /^Error: syntax error$|NET_ADMIN/
  await expect(nft.request('bad')).rejects.toThrow(problem)
  await expect(nft.request('list a')).rejects.toThrow(problem)
  expect(nft.running).toBe(false)
})

test('reports that nft has exited, or is not installed', async () => {
  const nft = startFakeNft()
  await expect(nft.request('quit')).rejects.toThrow('nft exited')
  expect(nft.running).toBe(false)
  await expect(new NftProcess('/nonexistent/nft').request('list a')).rejects.toThrow('ENOENT')
})
